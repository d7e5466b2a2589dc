//! moto's EC2, behind a proxy that counts calls, and delays, refuses, hides and loses what a test tells it to.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::python::Python;

/// The region of all tests.
pub const REGION: &str = "eu-central-1";
/// What moto takes while it checks no signatures.
pub const CREDENTIALS: [(&str, &str); 2] = [
    ("AWS_ACCESS_KEY_ID", "test"),
    ("AWS_SECRET_ACCESS_KEY", "test"),
];

/// moto's server.
pub struct Moto {
    /// Its process.
    pub server: Python,
    /// One call at a time: on a busy machine its threads starve each other of Python's lock.
    turn: Mutex<()>,
}

impl Moto {
    /// Starts one on loopback.
    pub fn start() -> Moto {
        let arguments = |_: &str| {
            ["-m", "moto.server", "-H", "127.0.0.1", "-p"]
                .map(str::to_owned)
                .to_vec()
        };
        let server = Python::serve(
            "moto",
            &[
                "MOTO_EC2_LOAD_DEFAULT_AMIS=false",
                "PYTHONDONTWRITEBYTECODE=",
            ],
            arguments,
        );
        let moto = Moto {
            server,
            turn: Mutex::default(),
        };
        // The first call loads the service, which takes longer than a driver waits.
        moto.call("ec2", "", "Action=DescribeAddresses");
        moto
    }

    /// Sends a form to a service, with further header lines.
    pub fn call(&self, service: &str, headers: &str, form: &str) -> (u16, String) {
        let headers = format!(
            "{headers}Content-Type: application/x-www-form-urlencoded\r\n\
             Authorization: AWS4-HMAC-SHA256 Credential=test/20260101/{REGION}/{service}/aws4_request\r\n"
        );
        let _turn = self.turn.lock().unwrap_or_else(PoisonError::into_inner);
        self.server.ask("POST", "/", &headers, form)
    }
}

/// The texts of all elements of this name.
pub fn texts(xml: &str, name: &str) -> Vec<String> {
    let open = format!("<{name}>");
    let all = xml
        .split(&open)
        .skip(1)
        .filter_map(|rest| rest.split('<').next());
    all.filter(|text| !text.is_empty())
        .map(str::to_owned)
        .collect()
}

/// A call that has come through the proxy.
#[derive(Clone, Debug)]
pub struct Call {
    /// Such as `AllocateAddress`.
    pub action: String,
    /// The path of the endpoint, by which a test can tell callers apart.
    pub path: String,
    /// All parameters.
    pub form: String,
    /// When it came.
    pub at: Instant,
}

/// What the proxy does to a call.
pub enum Fault {
    /// It is not carried out, and gets this status and error code.
    Refuse(u16, &'static str),
    /// It is carried out so much later.
    Delay(Duration),
    /// It is carried out, then this is done, and no answer comes.
    Lose(Box<dyn FnOnce() + Send>),
    /// It is carried out and answered, then this is done.
    After(Box<dyn FnOnce() + Send>),
}

type Rule = Box<dyn FnMut(&Call) -> Option<Fault> + Send>;

#[derive(Default)]
struct State {
    calls: Vec<Call>,
    rule: Option<Rule>,
    lag: Duration,
    /// Until when allocations are "not found".
    hidden: BTreeMap<String, Instant>,
}

/// An account of its own in moto.
pub struct Account {
    moto: Arc<Moto>,
    header: String,
    /// Where the proxy listens.
    pub url: String,
    state: Mutex<State>,
}

impl Account {
    /// A new one, with its proxy.
    pub fn open(moto: Arc<Moto>) -> Arc<Account> {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let address = listener.local_addr().expect("its address");
        let account = Arc::new(Account {
            moto,
            header: format!("x-moto-account-id: {:012}\r\n", address.port()),
            url: format!("http://{address}"),
            state: Mutex::default(),
        });
        assert!(account.ids().is_empty());
        let proxy = Arc::downgrade(&account);
        std::thread::spawn(move || {
            for socket in listener.incoming().flatten() {
                let account = proxy.upgrade();
                std::thread::spawn(move || account?.relay(socket));
            }
        });
        account
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Replaces the rule for calls to come.
    pub fn plan(&self, rule: impl FnMut(&Call) -> Option<Fault> + Send + 'static) {
        self.state().rule = Some(Box::new(rule));
    }

    /// From now on a new allocation is "not found" for so long.
    pub fn lag(&self, lag: Duration) {
        self.state().lag = lag;
    }

    /// An allocation is "not found" for so long.
    pub fn hide(&self, id: &str, duration: Duration) {
        self.state()
            .hidden
            .insert(id.to_owned(), Instant::now() + duration);
    }

    /// The calls so far whose parameters contain this text.
    pub fn calls(&self, with: &str) -> Vec<Call> {
        self.state()
            .calls
            .iter()
            .filter(|call| call.form.contains(with))
            .cloned()
            .collect()
    }

    /// Does something past the proxy, as an administrator.
    pub fn act(&self, action: &str) -> String {
        let (status, xml) = self.forward(&format!("Action={action}"));
        assert_eq!(status, 200, "{action}: {xml}");
        xml
    }

    /// The ids of all elastic IPs, oldest first.
    pub fn ids(&self) -> Vec<String> {
        texts(&self.act("DescribeAddresses"), "allocationId")
    }

    /// Allocates one by hand: its id and IP.
    pub fn allocate(&self) -> (String, String) {
        let xml = self.act("AllocateAddress&Domain=vpc");
        (
            texts(&xml, "allocationId").concat(),
            texts(&xml, "publicIp").concat(),
        )
    }

    /// A field of an elastic IP; empty if it has none.
    pub fn field(&self, id: &str, name: &str) -> String {
        texts(
            &self.act(&format!("DescribeAddresses&AllocationId.1={id}")),
            name,
        )
        .join(" ")
    }

    /// Creates a network interface for a tenant (`CLUSTER/NAMESPACE`).
    pub fn interface(&self, tenant: &str) -> String {
        let subnet = &texts(&self.act("DescribeSubnets"), "subnetId")[0];
        let made = self.act(&format!("CreateNetworkInterface&SubnetId={subnet}"));
        let id = texts(&made, "networkInterfaceId").remove(0);
        self.act(&format!(
            "CreateTags&ResourceId.1={id}&Tag.1.Key=ipledger/tenant&Tag.1.Value={tenant}"
        ));
        id
    }

    fn forward(&self, form: &str) -> (u16, String) {
        static NEXT: AtomicU32 = AtomicU32::new(Ipv4Addr::new(198, 18, 0, 1).to_bits());
        let mut form = form.to_owned();
        // Left to itself, moto hands out loopback addresses.
        if form.starts_with("Action=AllocateAddress") {
            form += &format!(
                "&Address={}",
                Ipv4Addr::from(NEXT.fetch_add(1, Ordering::Relaxed))
            );
        }
        self.moto.call("ec2", &self.header, &form)
    }

    fn relay(&self, mut socket: TcpStream) -> Option<()> {
        let call = read(&socket)?;
        self.state().calls.push(call.clone());
        let fault = self.state().rule.as_mut().and_then(|rule| rule(&call));
        if let Some(Fault::Delay(delay)) = fault {
            std::thread::sleep(delay);
        }
        let (status, xml) = match fault {
            Some(Fault::Refuse(status, code)) => (status, refusal(code)),
            _ => self.carry_out(&call),
        };
        if !matches!(fault, Some(Fault::Lose(_))) {
            let answer = format!(
                "HTTP/1.1 {status} -\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{xml}",
                xml.len()
            );
            // The caller may be dead.
            let _ = socket.write_all(answer.as_bytes());
        }
        if let Some(Fault::Lose(then) | Fault::After(then)) = fault {
            then();
        }
        Some(())
    }

    fn carry_out(&self, call: &Call) -> (u16, String) {
        // Held throughout: nobody sees an allocation before it is hidden.
        let mut state = self.state();
        state.hidden.retain(|_, until| Instant::now() < *until);
        let is_named = |id| call.form.contains(&format!("AllocationId={id}"));
        if state.hidden.keys().any(is_named) {
            return (400, refusal("InvalidAllocationID.NotFound"));
        }
        let (status, xml) = self.forward(&call.form);
        if call.action == "AllocateAddress" {
            let until = Instant::now() + state.lag;
            state
                .hidden
                .insert(texts(&xml, "allocationId").concat(), until);
        }
        // An interface names its allocation too, and is not hidden with it.
        if call.action != "DescribeAddresses" {
            return (status, xml);
        }
        (
            status,
            state
                .hidden
                .keys()
                .fold(xml, |xml, id| without_item(&xml, id)),
        )
    }
}

fn refusal(code: &str) -> String {
    format!(
        "<Response><Errors><Error><Code>{code}</Code><Message>said to arn:aws:iam::1:role/secret</Message></Error></Errors>\
         <RequestID>1</RequestID></Response>"
    )
}

/// A list without the outer item that contains this text.
fn without_item(xml: &str, text: &str) -> String {
    let (mut depth, mut start) = (0, 0);
    for (at, word) in xml.match_indices("item>") {
        let opens = xml[..at].ends_with('<');
        if opens && depth == 0 {
            start = at - 1;
        }
        depth += if opens { 1 } else { -1 };
        if depth == 0 && xml[start..at].contains(text) {
            return [&xml[..start], &xml[at + word.len()..]].concat();
        }
    }
    xml.to_owned()
}

fn read(socket: &TcpStream) -> Option<Call> {
    let mut reader = BufReader::new(socket);
    let lines = reader.by_ref().lines().map_while(Result::ok);
    let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
    let length = head
        .iter()
        .find_map(|line| line.strip_prefix("content-length: "))?;
    let mut form = vec![0; length.parse().ok()?];
    reader.read_exact(&mut form).ok()?;
    let form = String::from_utf8(form).ok()?;
    Some(Call {
        action: form.strip_prefix("Action=")?.split('&').next()?.to_owned(),
        path: head.first()?.split(' ').nth(1)?.to_owned(),
        form,
        at: Instant::now(),
    })
}
