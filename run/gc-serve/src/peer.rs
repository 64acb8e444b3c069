//! Asks the operating system which user has opened a TCP connection over loopback.

#[cfg(target_os = "linux")]
mod sock_diag;

use std::fs::File;
use std::io::{BufRead, BufReader};
use std::net::{IpAddr, SocketAddr, TcpStream};
use std::process::{Command, Stdio};

/// Linux's tables of sockets. `ProcSubset=pid` of a systemd unit hides `/proc/net`, but not these paths.
const TABLES: [&str; 2] = ["/proc/self/net/tcp", "/proc/self/net/tcp6"];
/// A table is no snapshot, so a row can be skipped while other sockets close.
const READS_MAX: usize = 4;

/// A socket, named by the two addresses of its connection.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Ends {
    local: SocketAddr,
    remote: SocketAddr,
}

/// What Linux says about a socket.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Socket {
    ends: Ends,
    user: u32,
    /// A closed socket has no inode, and Linux shows it as root's, whoever has opened it.
    is_open: bool,
}

/// The ID of the user who has the other end of `stream` open. `None` if the system does not say, as on Windows.
pub(crate) fn user_of(stream: &TcpStream) -> Option<u32> {
    let socket = Ends { local: stream.peer_addr().ok()?, remote: stream.local_addr().ok()? };
    if cfg!(target_os = "macos") { ask_lsof(socket) } else { ask_linux(socket) }
}

fn ask_linux(ends: Ends) -> Option<u32> {
    let sockets = (0..READS_MAX).filter_map(|_| find_socket(ends));
    let mut users = sockets.filter(|socket| socket.is_open).map(|socket| socket.user);
    match users.next()? {
        // A socket that is closed while its row is written can appear to be root's. It is not open at a second read.
        0 => users.next(),
        user => Some(user),
    }
}

fn find_socket(ends: Ends) -> Option<Socket> {
    #[cfg(target_os = "linux")]
    if let Some(socket) = sock_diag::find(ends) {
        return Some(socket);
    }
    // A kernel without the module tcp_diag answers as if there were no such socket.
    search_tables(ends)
}

fn search_tables(ends: Ends) -> Option<Socket> {
    let tables = TABLES.iter().filter_map(|path| File::open(path).ok());
    let mut rows = tables.flat_map(|table| BufReader::new(table).lines().map_while(Result::ok));
    rows.find_map(|row| open_socket_in_row(&row, ends))
}

fn open_socket_in_row(row: &str, wanted: Ends) -> Option<Socket> {
    let fields: Vec<&str> = row.split_ascii_whitespace().collect();
    let [_, local, remote, _, _, _, _, user, _, inode, ..] = fields[..] else { return None };
    let ends = Ends { local: parse_address(local)?, remote: parse_address(remote)? };
    if ends != wanted || inode == "0" {
        return None;
    }
    Some(Socket { ends, user: user.parse().ok()?, is_open: true })
}

/// Parses an address such as `0100007F:2816`, whose words of 32 bits are in the byte order of the machine.
fn parse_address(text: &str) -> Option<SocketAddr> {
    let (words, port) = text.split_once(':')?;
    let mut bytes = Vec::new();
    for start in (0..words.len()).step_by(8) {
        bytes.extend(u32::from_str_radix(words.get(start..start + 8)?, 16).ok()?.to_ne_bytes());
    }
    let ip = match <[u8; 4]>::try_from(bytes.as_slice()) {
        Ok(bytes) => IpAddr::from(bytes),
        Err(_) => IpAddr::from(<[u8; 16]>::try_from(bytes).ok()?),
    };
    // An IPv6 socket can connect to an IPv4 address, as those of Java do.
    Some(SocketAddr::new(ip.to_canonical(), u16::from_str_radix(port, 16).ok()?))
}

/// macOS has no such tables, but always has lsof.
fn ask_lsof(socket: Ends) -> Option<u32> {
    let mut lsof = Command::new("/usr/sbin/lsof");
    lsof.args(["-nP", "-Fun", &format!("-iTCP:{}", socket.local.port())]);
    let output = lsof.stdin(Stdio::null()).output().ok()?;
    user_in_lsof(&String::from_utf8_lossy(&output.stdout), socket)
}

/// lsof prints the user of each process, and then the names of its sockets.
fn user_in_lsof(output: &str, socket: Ends) -> Option<u32> {
    let (before, _) = output.split_once(&format!("\nn{}->{}\n", socket.local, socket.remote))?;
    before.lines().rev().find_map(|line| line.strip_prefix('u'))?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ends(local: &str, remote: &str) -> Ends {
        Ends { local: local.parse().unwrap(), remote: remote.parse().unwrap() }
    }

    #[test]
    #[cfg(target_endian = "little")]
    fn r13_only_the_open_socket_of_the_client_counts() {
        let user = |addresses: &str, user: u32, inode: u32| {
            let row =
                format!("  7: {addresses} 01 00000000:00000000 00:00000000 00000000 {user} 0 {inode} 1");
            open_socket_in_row(&row, ends("127.0.0.1:40000", "127.0.0.1:10262")).map(|socket| socket.user)
        };
        assert_eq!(user("0100007F:9C40 0100007F:2816", 1000, 55), Some(1000));
        let mapped = "0000000000000000FFFF00000100007F";
        assert_eq!(user(&format!("{mapped}:9C40 {mapped}:2816"), 1000, 55), Some(1000));
        assert_eq!(user("0100007F:9C40 0100007F:2816", 0, 0), None, "closed");
        assert_eq!(user("0100007F:2816 0100007F:9C40", 0, 55), None, "the server's end");
        assert_eq!(user("0100007F:9C40 0100007F:192B", 0, 55), None, "the same port, to another server");
        assert_eq!(user("0200007F:9C40 0100007F:2816", 0, 55), None, "the same port of another address");
    }

    #[test]
    fn r13_lsof_names_the_user_before_the_socket() {
        let output = "p7\nu501\nf4\nn127.0.0.1:10262->127.0.0.1:40000\np9\nu502\nf5\nn127.0.0.1:40000->127.0.0.1:10262\n";
        assert_eq!(user_in_lsof(output, ends("127.0.0.1:40000", "127.0.0.1:10262")), Some(502));
        assert_eq!(user_in_lsof(output, ends("127.0.0.1:40000", "127.0.0.1:1026")), None);
    }
}
