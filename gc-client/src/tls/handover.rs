//! Takes a connection away from ureq, which cannot continue after `101 Switching Protocols`.

use crossbeam_channel::Sender;
use ureq::http::Uri;
use ureq::unversioned::transport::{Buffers, ConnectionDetails, Connector, NextTimeout, Transport};

/// The last link of a chain of connectors. When ureq drops the connection to `target`, `heir` receives it.
#[derive(Debug)]
pub(crate) struct Handover {
    pub(crate) target: Uri,
    pub(crate) heir: Sender<Box<dyn Transport>>,
}

impl<In: Transport> Connector<In> for Handover {
    type Out = Box<dyn Transport>;

    fn connect(
        &self,
        details: &ConnectionDetails,
        chained: Option<In>,
    ) -> Result<Option<Self::Out>, ureq::Error> {
        let Some(transport) = chained.map(Transport::boxed) else { return Ok(None) };
        // The connection to a proxy passes through the same chain.
        if *details.uri != self.target {
            return Ok(Some(transport));
        }
        Ok(Some(Box::new(Lent { transport, heir: self.heir.clone() })))
    }
}

#[derive(Debug)]
struct Lent {
    transport: Box<dyn Transport>,
    heir: Sender<Box<dyn Transport>>,
}

impl Transport for Lent {
    fn buffers(&mut self) -> &mut dyn Buffers {
        self.transport.buffers()
    }

    fn transmit_output(&mut self, amount: usize, timeout: NextTimeout) -> Result<(), ureq::Error> {
        self.transport.transmit_output(amount, timeout)
    }

    fn await_input(&mut self, timeout: NextTimeout) -> Result<bool, ureq::Error> {
        self.transport.await_input(timeout)
    }

    fn is_open(&mut self) -> bool {
        self.transport.is_open()
    }

    fn is_tls(&self) -> bool {
        self.transport.is_tls()
    }
}

impl Drop for Lent {
    fn drop(&mut self) {
        // If nobody waits for the connection, this closes it.
        let _ = self.heir.try_send(std::mem::replace(&mut self.transport, Box::new(())));
    }
}
