//! Asks Linux about one socket, as `ss` does; see sock_diag(7). Unlike a search of `/proc/net/tcp`, this takes the same
//! time however many sockets the machine has.

use std::net::{IpAddr, SocketAddr};

use rustix::net::{self, AddressFamily, RecvFlags, SendFlags, SocketFlags, SocketType, netlink};

use super::{Ends, Socket};

const SOCK_DIAG_BY_FAMILY: u16 = 20;
const NLM_F_REQUEST: u16 = 1;
const IPPROTO_TCP: u8 = 6;
/// The size of `struct nlmsghdr`.
const HEADER_BYTES: usize = 16;
/// The size of the header and `struct inet_diag_req_v2`.
const REQUEST_BYTES: u32 = 72;

/// `None` if there is no such socket, or if the kernel or a sandbox does not answer.
pub(super) fn find(ends: Ends) -> Option<Socket> {
    let protocol = Some(netlink::SOCK_DIAG);
    let kernel =
        net::socket_with(AddressFamily::NETLINK, SocketType::DGRAM, SocketFlags::CLOEXEC, protocol).ok()?;
    // Once it is connected to the kernel, no process can send an answer to this socket.
    net::connect(&kernel, &netlink::SocketAddrNetlink::new(0, 0)).ok()?;
    net::send(&kernel, &request(ends), SendFlags::empty()).ok()?;
    // The kernel has answered when `send` returns.
    let mut answer = [0; 512];
    let (length, _) = net::recv(&kernel, &mut answer, RecvFlags::DONTWAIT).ok()?;
    // If the connection is gone, the kernel answers with a socket that listens on its port.
    parse(answer.get(..length)?).filter(|socket| socket.ends == ends)
}

fn request(Ends { local, remote }: Ends) -> Vec<u8> {
    let family = if local.is_ipv4() { AddressFamily::INET } else { AddressFamily::INET6 };
    let mut bytes = Vec::new();
    bytes.extend(REQUEST_BYTES.to_ne_bytes());
    bytes.extend(SOCK_DIAG_BY_FAMILY.to_ne_bytes());
    bytes.extend(NLM_F_REQUEST.to_ne_bytes());
    bytes.resize(HEADER_BYTES, 0);
    bytes.extend([family.as_raw() as u8, IPPROTO_TCP, 0, 0]);
    // Any state
    bytes.extend(u32::MAX.to_ne_bytes());
    bytes.extend(local.port().to_be_bytes());
    bytes.extend(remote.port().to_be_bytes());
    for ip in [local.ip(), remote.ip()] {
        match ip {
            IpAddr::V4(ip) => bytes.extend(ip.octets().into_iter().chain([0; 12])),
            IpAddr::V6(ip) => bytes.extend(ip.octets()),
        }
    }
    // Any interface, and no cookie
    bytes.extend([0; 4]);
    bytes.extend([u8::MAX; 8]);
    bytes
}

/// Parses a header and a `struct inet_diag_msg`. An error has another type in its header.
fn parse(answer: &[u8]) -> Option<Socket> {
    if field(answer, 4)? != SOCK_DIAG_BY_FAMILY.to_ne_bytes() {
        return None;
    }
    let message = answer.get(HEADER_BYTES..)?;
    let local = address(message, 4, 8)?;
    let remote = address(message, 6, 24)?;
    let user = u32::from_ne_bytes(field(message, 64)?);
    let inode = u32::from_ne_bytes(field(message, 68)?);
    Some(Socket { ends: Ends { local, remote }, user, is_open: inode != 0 })
}

fn address(message: &[u8], port_offset: usize, ip_offset: usize) -> Option<SocketAddr> {
    let ip = if AddressFamily::from_raw((*message.first()?).into()) == AddressFamily::INET {
        IpAddr::from(field::<4>(message, ip_offset)?)
    } else {
        IpAddr::from(field::<16>(message, ip_offset)?)
    };
    Some(SocketAddr::new(ip.to_canonical(), u16::from_be_bytes(field(message, port_offset)?)))
}

fn field<const N: usize>(bytes: &[u8], offset: usize) -> Option<[u8; N]> {
    bytes.get(offset..)?.first_chunk().copied()
}

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use super::super::search_tables;
    use super::*;

    #[test]
    fn r13_kernel_agrees_with_the_tables() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let remote = listener.local_addr().unwrap();
        let client = TcpStream::connect(remote).unwrap();
        let ends = Ends { local: client.local_addr().unwrap(), remote };
        let socket = find(ends).unwrap();
        assert!(socket.is_open);
        assert_eq!(Some(socket), search_tables(ends));
        drop(client);
        assert!(find(ends).is_none_or(|socket| !socket.is_open));
    }

    #[test]
    fn r13_listener_is_not_taken_for_a_client() {
        let listeners = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
        let [local, remote] = listeners.each_ref().map(|listener| listener.local_addr().unwrap());
        assert_eq!(find(Ends { local, remote }), None);
    }
}
