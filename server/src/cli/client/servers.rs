//! Several servers behind one name. The library goes on to the next address when TCP fails, but the kernel of a server that
//! hangs still accepts connections.

use std::net::SocketAddr;
use std::sync::Arc;

use parking_lot::Mutex;
use reqwest::dns::{Addrs, Name, Resolve, Resolving};
use reqwest::{Client, Request, Response};

/// The addresses of the name, in the order in which they are tried.
#[derive(Clone, Debug, Default)]
pub(super) struct Servers(Arc<Mutex<Vec<SocketAddr>>>);

impl Servers {
    /// Sends a request to the first server that completes the TLS handshake. Before that nothing is sent, so writes are safe too.
    pub(super) async fn execute(
        &self,
        http: &Client,
        request: Request,
    ) -> reqwest::Result<Response> {
        let mut tried = 0;
        while let Some(copy) = request.try_clone() {
            let first = self.0.lock().first().copied();
            tried += 1;
            match http.execute(copy).await {
                Err(e) if e.is_connect() && e.is_timeout() && tried < self.0.lock().len() => {
                    let mut order = self.0.lock();
                    let hung = first.or(order.first().copied());
                    order.sort_by_key(|address| Some(*address) == hung);
                }
                outcome => return outcome,
            }
        }
        http.execute(request).await
    }
}

impl Resolve for Servers {
    fn resolve(&self, name: Name) -> Resolving {
        let servers = self.clone();
        Box::pin(async move {
            let mut found = Vec::from_iter(tokio::net::lookup_host((name.as_str(), 0)).await?);
            let mut order = servers.0.lock();
            found.sort_by_key(|address| order.iter().position(|known| known == address));
            order.clone_from(&found);
            Ok(Box::new(found.into_iter()) as Addrs)
        })
    }
}
