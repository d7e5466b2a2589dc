//! The listeners and connections of an HTTP server, as `axum::serve` has them, with TLS, and bounded: neither a stop nor anybody else waits for
//! clients that have begun a request and do not go on, or do not read what they have asked for.

mod bad_head;

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use axum::Router;
use axum::http::Request;
use axum::serve::Listener;
use hyper::body::Incoming;
use hyper::rt::{Sleep, Timer};
use hyper::server::conn::http1;
use hyper::service::{Service, service_fn};
use hyper_util::rt::TokioIo;
use hyper_util::service::TowerToHyperService;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::{oneshot, watch as flag};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_io_timeout::TimeoutStream;
use tokio_rustls::TlsAcceptor;

use crate::access::fingerprint;
use crate::api::Peer;
use crate::serve::ServeError;
use bad_head::Explained;

/// How long the rest of a request may still take to arrive once the server stops: those who wait for
/// the stop should not wait for clients that say nothing.
pub(crate) const ARRIVAL_AT_STOP: Duration = Duration::from_secs(1);

/// A connection on which no request comes for so long is closed. Clients close theirs earlier, so that none sends a request
/// into one that is being closed.
const IDLE: Duration = Duration::from_secs(300);
/// A client that reads nothing for so long is cut off.
const STALLED: Duration = Duration::from_secs(10);
/// A client has to say who it is, and what it wants, within this time.
const HANDSHAKE: Duration = Duration::from_secs(10);
/// What is kept for one client that does not read, or of one that sends faster than is read. No head of a request is longer.
const BUFFER: usize = 16 * 1024;
/// More are not taken.
const AT_ONCE: usize = 50_000;
/// A TLS handshake can cost 70 kB before anybody is known. Beyond so many at once, the oldest one of the
/// machine that has most is cut off.
const HANDSHAKES: usize = 512;
/// How the answer begins to a client that does not.
pub(crate) const HTTPS_WANTED: &str = "this server speaks HTTPS";
/// How a client begins that speaks TLS.
const TLS_HANDSHAKE: u8 = 22;

/// What is answered to programs on this machine, and to others.
#[derive(Clone)]
pub(crate) struct Routes {
    pub(crate) here: Router,
    pub(crate) elsewhere: Router,
}

impl From<Router> for Routes {
    fn from(all: Router) -> Routes {
        Routes {
            here: all.clone(),
            elsewhere: all,
        }
    }
}

impl Routes {
    fn of(&self, peer: IpAddr) -> Router {
        match peer.to_canonical().is_loopback() {
            true => self.here.clone(),
            false => self.elsewhere.clone(),
        }
    }
}

/// Listens where only this machine can ask: for servers that have no users.
pub(crate) fn bind_locally(listen: SocketAddr) -> Result<(TcpListener, SocketAddr), ServeError> {
    match listen.ip().is_loopback() {
        true => bind(listen),
        false => Err(ServeError::NotLoopback { listen }),
    }
}

/// As [`TcpListener::bind`], whose backlog of 128 is too short for the connections that an import opens at once.
fn listener_on(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = match address {
        SocketAddr::V4(_) => TcpSocket::new_v4()?,
        SocketAddr::V6(_) => TcpSocket::new_v6()?,
    };
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    socket.listen(1_024)
}

/// Listens; port 0 takes a free one. `[::]` means every address of this machine, also where there is
/// no IPv6.
pub(crate) fn bind(listen: SocketAddr) -> Result<(TcpListener, SocketAddr), ServeError> {
    let failed = |source| ServeError::Bind { listen, source };
    let listener = match listener_on(listen) {
        Err(error) => match without_ipv6(listen, &error) {
            Some(instead) => {
                tracing::warn!(
                    "there is no IPv6 here ({error}): {instead} is listened on instead of {listen}"
                );
                listener_on(instead)
            }
            None => Err(error),
        },
        bound => bound,
    };
    let listener = listener.map_err(failed)?;
    let address = listener.local_addr().map_err(failed)?;
    Ok((listener, address))
}

/// `socket` and `bind` say so on Linux where the kernel has no IPv6.
const EAFNOSUPPORT: i32 = 97;

/// What is to be listened on if every address was meant and those of IPv6 cannot be had.
fn without_ipv6(listen: SocketAddr, error: &io::Error) -> Option<SocketAddr> {
    let no_ipv6 = error.raw_os_error() == Some(EAFNOSUPPORT)
        || error.kind() == io::ErrorKind::AddrNotAvailable;
    let every = listen.is_ipv6() && listen.ip().is_unspecified();
    (every && no_ipv6).then(|| (Ipv4Addr::UNSPECIFIED, listen.port()).into())
}

/// Serves until the flag is true, and every request that has arrived by then is answered.
pub(crate) async fn serve(
    mut listener: TcpListener,
    routes: Routes,
    tls: Option<TlsAcceptor>,
    stop: flag::Receiver<bool>,
) {
    let mut connections = JoinSet::new();
    let mut handshakes = Handshakes::default();
    loop {
        tokio::select! {
            (socket, peer) = Listener::accept(&mut listener) => {
                if connections.len() < AT_ONCE {
                    let routes = routes.of(peer.ip());
                    let tls = tls.clone().map(|tls| (tls, handshakes.begin(peer.ip())));
                    connections.spawn(connection(socket, peer, routes, tls, stop.clone()));
                }
            }
            Some(_) = connections.join_next() => {}
            () = stopped(stop.clone()) => break,
        }
    }
    drop(listener);
    while connections.join_next().await.is_some() {}
}

/// The handshakes that are not over, by machine, oldest first.
#[derive(Default)]
struct Handshakes(BTreeMap<IpAddr, VecDeque<oneshot::Sender<()>>>);

impl Handshakes {
    /// Notes another one. The result is ready if that is to be cut off; drop it when the handshake is over.
    fn begin(&mut self, from: IpAddr) -> oneshot::Receiver<()> {
        self.0.retain(|_, open| {
            open.retain(|handshake| !handshake.is_closed());
            !open.is_empty()
        });
        if self.0.values().map(VecDeque::len).sum::<usize>() >= HANDSHAKES
            && let Some(most) = self.0.values_mut().max_by_key(|open| open.len())
        {
            most.pop_front();
        }
        let (handshake, cut_off) = oneshot::channel();
        self.0.entry(from).or_default().push_back(handshake);
        cut_off
    }
}

async fn connection(
    socket: TcpStream,
    address: SocketAddr,
    routes: Router,
    tls: Option<(TlsAcceptor, oneshot::Receiver<()>)>,
    stop: flag::Receiver<bool>,
) {
    // An event of a watch is a small write, which would wait until the one before it is acknowledged.
    let _ = socket.set_nodelay(true);
    let mut peer = Peer {
        address,
        certificate: None,
    };
    let Some((tls, cut_off)) = tls else {
        return answer(bounded(socket), peer, routes, stop).await;
    };
    let secured = tokio::select! {
        secured = timeout(HANDSHAKE, secure(socket, &tls)) => secured.ok().flatten(),
        _ = cut_off => None,
        () = stopped(stop.clone()) => None,
    };
    if let Some(socket) = secured {
        let shown = socket.get_ref().1.peer_certificates();
        peer.certificate = shown.and_then(|all| all.first()).map(|c| fingerprint(c));
        answer(socket, peer, routes, stop).await;
    }
}

type Bounded = Pin<Box<TimeoutStream<TcpStream>>>;

/// A connection that ends when its client does not read any more.
fn bounded(socket: TcpStream) -> Bounded {
    let mut socket = TimeoutStream::new(socket);
    socket.set_write_timeout(Some(STALLED));
    Box::pin(socket)
}

/// Agrees on a key with the client. One that speaks plain HTTP is told so.
async fn secure(
    mut socket: TcpStream,
    tls: &TlsAcceptor,
) -> Option<tokio_rustls::server::TlsStream<Bounded>> {
    let mut first = [0];
    socket.peek(&mut first).await.ok()?;
    if first != [TLS_HANDSHAKE] {
        let text = format!("{HTTPS_WANTED}: write https:// instead of http://\n");
        let answer = format!(
            "HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{text}",
            text.len()
        );
        let _ = socket.write_all(answer.as_bytes()).await;
        return None;
    }
    let accepted = tls.accept_with(bounded(socket), |session| {
        session.set_buffer_limit(Some(BUFFER));
    });
    let secured = accepted.await;
    secured
        .inspect_err(|error| tracing::debug!(%error, "a client did not agree on a key"))
        .ok()
}

async fn answer(
    socket: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    peer: Peer,
    routes: Router,
    stop: flag::Receiver<bool>,
) {
    let mut http = http1::Builder::new();
    // Not a limit: the timer knows when a head is waited for no more.
    http.timer(UntilStop {
        stop: stop.clone(),
        has_begun: AtomicBool::new(false),
    })
    .header_read_timeout(ARRIVAL_AT_STOP)
    .max_buf_size(BUFFER);
    let routes = TowerToHyperService::new(routes);
    let service = service_fn(move |mut request: Request<Incoming>| {
        request.extensions_mut().insert(peer.clone());
        routes.call(request)
    });
    let mut socket = Explained::new(socket);
    let mut connection = http.serve_connection(TokioIo::new(&mut socket), service);
    let ended = tokio::select! {
        ended = &mut connection => ended,
        () = stopped(stop) => {
            Pin::new(&mut connection).graceful_shutdown();
            (&mut connection).await
        }
    };
    drop(connection);
    let _ = socket.finish().await;
    if let Err(error) = ended {
        tracing::trace!(%error, "a connection broke");
    }
}

/// Ready once the server is to stop.
pub(crate) async fn stopped(mut stop: flag::Receiver<bool>) {
    // An error means that the server is gone, which is a stop, too.
    let _ = stop.wait_for(|stop| *stop).await;
}

/// The timer of a connection, which asks it for nothing but the end of the wait for the head of a
/// request.
struct UntilStop {
    stop: flag::Receiver<bool>,
    /// Whether it was asked before: who connects has something to ask.
    has_begun: AtomicBool,
}

impl Timer for UntilStop {
    fn sleep(&self, _: Duration) -> Pin<Box<dyn Sleep>> {
        let stop = self.stop.clone();
        let idle = match self.has_begun.swap(true, Relaxed) {
            true => IDLE,
            false => HANDSHAKE,
        };
        Box::pin(Wait(Box::pin(async move {
            if timeout(idle, stopped(stop)).await.is_ok() {
                tokio::time::sleep(ARRIVAL_AT_STOP).await;
            }
        })))
    }

    fn sleep_until(&self, _: Instant) -> Pin<Box<dyn Sleep>> {
        self.sleep(ARRIVAL_AT_STOP)
    }
}

struct Wait(Pin<Box<dyn Future<Output = ()> + Send + Sync>>);

impl Future for Wait {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        self.0.as_mut().poll(context)
    }
}

impl Sleep for Wait {}

#[cfg(test)]
mod tests {
    use std::io::ErrorKind;

    use axum::http::StatusCode;
    use ipledger_core::binding::BinderOptions;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::*;
    use crate::http::get;
    use crate::ledger::Location;
    use crate::serve::{ServeOptions, Server};

    /// Lets clients send this, stops the server at once, and says what it has answered them.
    async fn stop_after(beginnings: &[&str]) -> Vec<String> {
        let folder = tempfile::tempdir().unwrap();
        let options = ServeOptions {
            ledger: Location::File(folder.path().join("ledger.db")),
            listen: "127.0.0.1:0".parse().unwrap(),
            name: None,
            binding: BinderOptions::default(),
            history: Duration::ZERO,
            access: None,
        };
        let server = Server::start(&options).await.unwrap();
        let mut clients = Vec::new();
        for beginning in beginnings {
            let mut client = TcpStream::connect(server.address()).await.unwrap();
            client.write_all(beginning.as_bytes()).await.unwrap();
            clients.push(client);
        }
        // Connections are taken in their order: now the server has those before.
        let url = format!("http://{}/livez", server.address());
        assert!(get(&url).await.unwrap().status().is_success());
        let began = Instant::now();
        server.stop().await.unwrap();
        let took = began.elapsed();
        assert!(took < Duration::from_secs(5), "{took:?}");
        let mut answers = Vec::new();
        for mut client in clients {
            let mut answer = String::new();
            if let Err(e) = client.read_to_string(&mut answer).await {
                assert_eq!(e.kind(), ErrorKind::ConnectionReset, "{e}");
            }
            answers.push(answer);
        }
        answers
    }

    /// What a connection answers to this, with routes that refuse everything with a 400 of their own.
    async fn answer_to(request: &str) -> String {
        let (mut client, socket) = tokio::io::duplex(BUFFER);
        let peer = Peer {
            address: (Ipv4Addr::LOCALHOST, 1).into(),
            certificate: None,
        };
        let routes = Router::new().fallback(async || (StatusCode::BAD_REQUEST, "ours"));
        let (_running, stop) = flag::channel(false);
        tokio::spawn(answer(socket, peer, routes, stop));
        client.write_all(request.as_bytes()).await.unwrap();
        let mut text = String::new();
        client.read_to_string(&mut text).await.unwrap();
        text
    }

    #[tokio::test]
    async fn a_request_that_is_no_http_is_answered_with_a_status() {
        for head in ["GET /a b HTTP/1.1", "\0", "GET / HTTP/1.1\r\nno header"] {
            let text = answer_to(&format!("{head}\r\n\r\n")).await;
            let (head, body) = text.split_once("\r\n\r\n").unwrap();
            assert!(head.starts_with("HTTP/1.1 400 "), "{text}");
            let status: serde_json::Value = serde_json::from_str(body).unwrap();
            assert_eq!(status["kind"], "Status");
            assert_eq!(status["code"], 400);
            assert_eq!(status["reason"], "BadRequest");
        }
    }

    #[tokio::test]
    async fn a_refusal_of_the_routes_is_passed_on_also_without_its_body() {
        for (method, end) in [("GET", "\r\n\r\nours"), ("HEAD", "\r\n\r\n")] {
            let request = format!("{method} / HTTP/1.1\r\nConnection: close\r\n\r\n");
            let text = answer_to(&request).await;
            assert!(text.contains("text/plain") && text.ends_with(end), "{text}");
        }
    }

    #[test]
    fn every_address_is_those_of_ipv4_where_there_is_no_ipv6() {
        let no_ipv6 = io::Error::from_raw_os_error(EAFNOSUPPORT);
        assert!(
            no_ipv6.to_string().contains("family not supported"),
            "{no_ipv6}"
        );
        let instead = |listen: &str, error: &io::Error| {
            let instead = without_ipv6(listen.parse().unwrap(), error);
            instead.map(|address| address.to_string())
        };
        let every = Some("0.0.0.0:8080".to_owned());
        assert_eq!(instead("[::]:8080", &no_ipv6), every);
        let none = io::Error::from(io::ErrorKind::AddrNotAvailable);
        assert_eq!(instead("[::]:8080", &none), every);
        // Whoever asks for one address gets that one or none.
        assert_eq!(instead("[::1]:8080", &none), None);
        assert_eq!(instead("0.0.0.0:8080", &none), None);
        let taken = io::Error::from(io::ErrorKind::AddrInUse);
        assert_eq!(instead("[::]:8080", &taken), None);
    }

    #[test]
    fn the_oldest_handshake_makes_room_and_finished_ones_do_not_count() {
        let mut handshakes = Handshakes::default();
        let [busy, calm] = [1, 2].map(|last| IpAddr::from([192, 0, 2, last]));
        let mut other = handshakes.begin(calm);
        let mut oldest = handshakes.begin(busy);
        (0..2 * HANDSHAKES).for_each(|_| drop(handshakes.begin(busy)));
        assert_eq!(oldest.try_recv(), Err(oneshot::error::TryRecvError::Empty));
        let _stalled: Vec<_> = (0..HANDSHAKES).map(|_| handshakes.begin(busy)).collect();
        assert_eq!(oldest.try_recv(), Err(oneshot::error::TryRecvError::Closed));
        assert_eq!(other.try_recv(), Err(oneshot::error::TryRecvError::Empty));
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_stop_does_not_wait_for_requests_that_do_not_come() {
        let answered = "GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n";
        let answers = stop_after(&[
            "",
            "G",
            "GET /livez HTTP/1.1\r\nHost: local",
            answered,
            &format!("{answered}GET /li"),
        ])
        .await;
        let ok: Vec<usize> = answers
            .iter()
            .map(|a| a.matches(" 200 OK").count())
            .collect();
        assert_eq!(ok, [0, 0, 0, 1, 1], "{answers:?}");
    }
}
