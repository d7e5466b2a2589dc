//! What every HTTP client of this program has in common.

use std::time::Duration;

use reqwest::{Client, ClientBuilder};

/// A server that does not take a connection within this time is not there.
const CONNECT: Duration = Duration::from_secs(5);
/// A connection is probed after so much silence, and given up after [`PROBES`] probes without an answer: a host that has lost
/// power closes nothing, and another server behind the same name may answer.
const PROBE: Duration = Duration::from_secs(2);
const PROBES: u32 = 2;

/// A client to be completed.
pub(crate) fn builder() -> ClientBuilder {
    // A ledger is never behind a proxy, whatever the environment says.
    outward().no_proxy()
}

/// The same for a server that may be behind the proxy of the environment.
pub(crate) fn outward() -> ClientBuilder {
    // The second time it is there already.
    let _ = rustls::crypto::ring::default_provider().install_default();
    let builder = Client::builder()
        .tcp_keepalive(PROBE)
        .tcp_keepalive_interval(PROBE)
        .tcp_keepalive_retries(PROBES);
    #[cfg(target_os = "linux")]
    let builder = builder.tcp_user_timeout(PROBE * (PROBES + 1));
    builder
        .connect_timeout(CONNECT)
        .user_agent(concat!("ipledger/", env!("CARGO_PKG_VERSION")))
}

/// Completes a client for this URL. Plain HTTP to this machine needs none of the system's CA certificates, and reading them
/// takes longer than a request. (Another host may redirect to HTTPS.)
pub(crate) fn build(builder: ClientBuilder, url: &str) -> reqwest::Result<Client> {
    let hosts = ["http://127.0.0.1:", "http://[::1]:", "http://localhost:"];
    match hosts.iter().any(|here| url.starts_with(here)) {
        true => builder.tls_certs_only([]).build(),
        false => builder.build(),
    }
}

/// Reads a page that anybody may read.
pub(crate) async fn get(url: &str) -> reqwest::Result<reqwest::Response> {
    build(builder(), url)?.get(url).send().await
}

/// What the system said, without the layers of libraries around it.
pub(crate) fn innermost(error: &dyn std::error::Error) -> String {
    let mut error = error;
    while let Some(source) = error.source() {
        error = source;
    }
    error.to_string()
}
