//! What a user does who means harm. Each attack goes on until its end, at least for one round, and says how it was answered.

use std::collections::BTreeSet;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use ipledger_tests::random::Random;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;

use crate::client::Client;
use crate::refusals::outcome;
use crate::site::claim;

pub struct Attacker {
    client: Arc<Client>,
    /// The namespace of somebody else.
    victim: &'static str,
    random: Random,
    end: Instant,
    rounds: usize,
}

type Answers = BTreeSet<String>;
type Attack = fn(Attacker) -> Pin<Box<dyn Future<Output = Answers> + Send>>;

pub const ATTACKS: [Attack; 7] = [
    |attacker| Box::pin(attacker.foreign_objects()),
    |attacker| Box::pin(attacker.mutations()),
    |attacker| Box::pin(attacker.large_bodies()),
    |attacker| Box::pin(attacker.expansion()),
    |attacker| Box::pin(attacker.slow_readers()),
    |attacker| Box::pin(attacker.half_requests()),
    |attacker| Box::pin(attacker.forgeries()),
];

const API: &str = "/apis/local.sdn.cozystack.io/v1alpha1";
const METHODS: [&str; 6] = ["GET", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"];

fn note(answers: &mut Answers, answer: std::io::Result<(u16, String)>) {
    answers.extend(answer.ok().as_ref().map(outcome));
}

impl Attacker {
    pub fn new(client: &Arc<Client>, seed: usize, end: Instant) -> Attacker {
        Attacker {
            client: Arc::clone(client),
            victim: "team-good",
            random: Random::new(seed as u64),
            end,
            rounds: 0,
        }
    }

    /// Until the end, and once in any case.
    fn another_round(&mut self) -> bool {
        self.rounds += 1;
        self.rounds == 1 || Instant::now() < self.end
    }

    /// A path of the API, of any kind and namespace.
    fn path(&mut self) -> String {
        let names = [
            "kept",
            "lan",
            "ip-10-0-0-0",
            "n1",
            "owner",
            "default",
            "",
            "..%2f..",
            "%00",
        ];
        let name = names[self.random.below(names.len())];
        let base = [
            format!("{API}/namespaces/{}/ipaddressclaims", self.victim),
            format!("{API}/namespaces/team-bad/ipaddressclaims"),
            format!("{API}/ipaddresses"),
            format!("{API}/ipaddressclasses"),
            format!("{API}/ipaddressclaims"),
            "/apis/ipam.local.sdn.cozystack.io/v1alpha1/ippools".to_owned(),
            "/apis/ipam.local.sdn.cozystack.io/v1alpha1/ipholders".to_owned(),
            "/api/v1/nodes".to_owned(),
            format!("/api/v1/namespaces/{}/services", self.victim),
            format!("/api/v1/namespaces/{}/pods", self.victim),
            "/access/v1/users".to_owned(),
            "/ipam/v1/assign".to_owned(),
            "/ipam/v1/release".to_owned(),
            "/ipam/v1/usage".to_owned(),
            "/ipam/v1/leaks".to_owned(),
            "/ipam/v1/history".to_owned(),
            "/metrics".to_owned(),
            "/apis".to_owned(),
            "/nothing".to_owned(),
        ];
        let base = &base[self.random.below(base.len())];
        let status = if self.random.one_in(4) { "/status" } else { "" };
        match name {
            "" => base.clone(),
            name => format!("{base}/{name}{status}"),
        }
    }

    /// Everything that there is, with every method.
    async fn foreign_objects(mut self) -> Answers {
        let mut answers = Answers::new();
        while self.another_round() {
            let path = self.path();
            let method = METHODS[self.random.below(METHODS.len())];
            let body = if method == "GET" {
                String::new()
            } else {
                claim("kept", "dmz")
            };
            note(
                &mut answers,
                self.client.ask(method, &path, "", &body).await,
            );
        }
        answers
    }

    /// Requests that are nearly right.
    async fn mutations(mut self) -> Answers {
        let mut answers = Answers::new();
        let own = format!("{API}/namespaces/team-bad/ipaddressclaims");
        while self.another_round() {
            let name = format!("c{}", self.random.below(5));
            let method = ["POST", "PUT", "PATCH", "DELETE"][self.random.below(4)];
            let mut body =
                claim(&name, ["lan", "lan", "dmz", ""][self.random.below(4)]).into_bytes();
            for _ in 0..self.random.below(3) {
                let at = self.random.below(body.len());
                match self.random.below(3) {
                    0 => drop(body.remove(at)),
                    1 => body.insert(at, b"{}[]\",:0-e\\"[self.random.below(11)]),
                    _ => body[at] = b'a' + self.random.below(26) as u8,
                }
            }
            let body = String::from_utf8_lossy(&body).into_owned();
            let path = if method == "POST" {
                own.clone()
            } else {
                format!("{own}/{name}")
            };
            note(
                &mut answers,
                self.client.ask(method, &path, "", &body).await,
            );
        }
        answers
    }

    /// 100 MB, announced or not.
    async fn large_bodies(mut self) -> Answers {
        let mut answers = Answers::new();
        let piece = vec![b'x'; 1 << 20];
        while self.another_round() {
            let head = self.client.head(
                "POST",
                &format!("{API}/namespaces/team-bad/ipaddressclaims"),
            );
            let length = match self.random.one_in(2) {
                true => "Content-Length: 104857600",
                false => "Transfer-Encoding: chunked",
            };
            let head = format!("{head}Content-Type: application/json\r\n{length}\r\n\r\n");
            let Ok(mut socket) = self.client.connect().await else {
                continue;
            };
            let _ = socket.write_all(head.as_bytes()).await;
            for _ in 0..100 {
                let sent = match length.starts_with('C') {
                    true => socket.write_all(&piece).await,
                    false => {
                        socket
                            .write_all(&[b"100000\r\n", piece.as_slice(), b"\r\n"].concat())
                            .await
                    }
                };
                if sent.is_err() || Instant::now() >= self.end {
                    break;
                }
            }
            drop(socket);
            // One that fits, and is no object.
            let text = format!("\"{}\"", "x".repeat(3_000_000));
            let own = format!("{API}/namespaces/team-bad/ipaddressclaims");
            note(&mut answers, self.client.ask("POST", &own, "", &text).await);
            let text = format!("\"{}\"", "x".repeat(4_000_000));
            note(&mut answers, self.client.ask("POST", &own, "", &text).await);
        }
        answers
    }

    /// Small texts that stand for much.
    async fn expansion(mut self) -> Answers {
        let mut answers = Answers::new();
        let mut laughs = "a0: &a0 [x, x, x, x, x, x, x, x, x, x]\n".to_owned();
        for i in 1..9 {
            let last = format!("*a{}", i - 1);
            laughs.push_str(&format!("a{i}: &a{i} [{}]\n", vec![last; 10].join(", ")));
        }
        let bombs = [
            ("Content-Type: application/yaml\r\n", laughs),
            ("", format!("[{}0]", "{\"\":0},".repeat(400_000))),
            ("", "[".repeat(1_000_000)),
            ("Content-Type: application/yaml\r\n", "[".repeat(1_000_000)),
            (
                "Content-Type: application/yaml\r\n",
                "- {a: 0}\n".repeat(300_000),
            ),
            ("Content-Encoding: gzip\r\n", "\u{1f}".repeat(1_000)),
        ];
        let own = format!("{API}/namespaces/team-bad/ipaddressclaims");
        while self.another_round() {
            for (headers, body) in &bombs {
                let answer = self.client.ask("POST", &own, headers, body).await;
                note(&mut answers, answer);
            }
        }
        answers
    }

    /// Many answers are asked for, and none is read.
    async fn slow_readers(mut self) -> Answers {
        let mut open = Vec::new();
        let head = self.client.head("GET", &format!("{API}/ipaddressclasses")) + "\r\n";
        while self.another_round() {
            if let Ok(mut socket) = self.client.connect().await {
                let requests = head.repeat(1_000);
                let written = socket.write_all(requests.as_bytes());
                let _ = tokio::time::timeout(Duration::from_millis(200), written).await;
                open.push(socket);
            }
            if open.len() > 50 {
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
        }
        Answers::new()
    }

    /// Beginnings of handshakes and requests that do not go on.
    async fn half_requests(mut self) -> Answers {
        let mut open = Vec::new();
        let mut answers = Answers::new();
        while self.another_round() {
            if let Ok(mut socket) = TcpStream::connect(("127.0.0.1", self.client.port)).await {
                let start: &[u8] = [
                    b"\x16\x03\x01\x02\x00".as_slice(),
                    b"GET / HTTP/1.1\r\n",
                    b"",
                    b"\0\0\0\0",
                ][self.random.below(4)];
                let _ = socket.write_all(start).await;
                open.push(socket);
            }
            let head = self.client.head(
                "POST",
                &format!("{API}/namespaces/team-bad/ipaddressclaims"),
            );
            if let Ok(mut socket) = self.client.connect().await {
                let head =
                    format!("{head}Content-Type: application/json\r\nContent-Length: 10\r\n\r\n{{");
                let _ = socket.write_all(head.as_bytes()).await;
                // This one waits for an answer; those that wait as well are the attacker's own.
                if open.len() < 20 {
                    let task = tokio::spawn(async move {
                        tokio::time::sleep(Duration::from_secs(15)).await;
                        drop(socket)
                    });
                    drop(task);
                }
            }
            let garbage = "\0\r\n\r\n".repeat(self.random.below(50));
            note(&mut answers, self.client.send(garbage.as_bytes()).await);
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        answers
    }

    /// Revisions, tokens, hosts and users that are not the attacker's.
    async fn forgeries(mut self) -> Answers {
        let mut answers = Answers::new();
        let own = format!("{API}/namespaces/team-bad/ipaddressclaims");
        let stranger = Client::new(
            self.client.port,
            "ipledger-0".to_owned(),
            &self.client.authority,
        );
        while self.another_round() {
            for (path, headers) in [
                (format!("{own}?resourceVersion=999999999999"), ""),
                (
                    format!("{own}?resourceVersion=1&resourceVersionMatch=Exact"),
                    "",
                ),
                (format!("{own}?continue=eyJyZXZpc2lvbiI6MX0"), ""),
                (format!("{own}?limit=-1"), ""),
                (format!("{own}?fieldSelector=spec.x%3D1"), ""),
                (own.clone(), "Impersonate-User: owner\r\n"),
                (own.clone(), "Impersonate-Group: system:masters\r\n"),
                (own.clone(), "Origin: https://evil.example\r\n"),
                (own.clone(), "Sec-Fetch-Site: cross-site\r\n"),
                (own.clone(), "Authorization: Bearer x\r\n"),
            ] {
                note(
                    &mut answers,
                    self.client.ask("GET", &path, headers, "").await,
                );
            }
            note(&mut answers, stranger.ask("GET", "/apis", "", "").await);
            let nameless = claim("Not_A_Name", "lan");
            note(
                &mut answers,
                self.client.ask("POST", &own, "", &nameless).await,
            );
            for (method, path) in [("PUT", own.clone()), ("GET", format!("{own}/none"))] {
                note(&mut answers, self.client.ask(method, &path, "", "").await);
            }
            // An update of a state that is gone.
            let name = format!("f{}", self.random.below(3));
            let object = claim(&name, "lan");
            for _ in 0..2 {
                let answer = self.client.ask("POST", &own, "", &object).await;
                note(&mut answers, answer);
            }
            let old = object.replacen(
                "\"metadata\":{",
                "\"metadata\":{\"resourceVersion\":\"2\",",
                1,
            );
            note(
                &mut answers,
                self.client
                    .ask("PUT", &format!("{own}/{name}"), "", &old)
                    .await,
            );
            note(
                &mut answers,
                self.client
                    .ask("DELETE", &format!("{own}/{name}"), "", "")
                    .await,
            );
        }
        answers
    }
}
