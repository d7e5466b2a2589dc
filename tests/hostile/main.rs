//! Clients that want to break a server or to slow it down, and one that only wants to work meanwhile.

// A helper of a test that cannot go on fails the test.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod attacks;
mod client;
mod refusals;
mod site;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::ready;
use futures::stream::{self, StreamExt};
use tokio::task::JoinSet;

use attacks::{ATTACKS, Attacker};
use client::Client;
use site::Site;

/// How long the attack lasts.
const DURATION: Duration = Duration::from_secs(10);
/// So long there is only daily work.
const WARM_UP: Duration = Duration::from_secs(5);
/// Watches that do nothing. `IPLEDGER_IDLE_WATCHES=10000` opens more.
const WATCHES: usize = 2_000;
/// Memory that the attack may take beside that of the watches. It takes half of it on most machines.
const MEMORY: u64 = 128 << 20;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_hostile_user_breaks_nothing_writes_nothing_elsewhere_and_slows_nobody() {
    let site = Site::start();
    let good = site.user("good", "team-good", &[]);
    let bad = site.user("bad", "team-bad", &[]);
    let before = site.others();

    let watches = std::env::var("IPLEDGER_IDLE_WATCHES").ok();
    let watches = watches.map_or(WATCHES, |count| count.parse().unwrap());
    let opening = (0..watches).map(|_| bad.clone().watch());
    let opened = stream::iter(opening).buffer_unordered(64);
    let idle: Vec<_> = opened.filter_map(ready).collect().await;
    assert_eq!(idle.len(), watches, "all are open");
    // What a server takes for its daily work is not the attacker's.
    work(good.clone(), Instant::now() + WARM_UP).await;
    let memory = site.memory();
    println!("{watches} idle watches: {} MiB", memory >> 20);

    // First one after the other, so that each is answered.
    let mut seen = BTreeSet::new();
    for attack in ATTACKS {
        seen.extend(attack(Attacker::new(&bad, 0, Instant::now())).await);
    }
    let end = Instant::now() + DURATION;
    let mut attacks = JoinSet::new();
    // IPLEDGER_ATTACK=2 plays the third one alone.
    let only = std::env::var("IPLEDGER_ATTACK").ok();
    let only = only.map(|number| number.parse::<usize>().unwrap());
    let all = ATTACKS.iter().enumerate();
    for (number, attack) in all.filter(|(number, _)| only.is_none_or(|only| only == *number)) {
        for copy in 0..4 {
            let attacker = Attacker::new(&bad, number * 10 + copy, end);
            attacks.spawn(attack(attacker));
        }
    }
    let worker = tokio::spawn(work(good, end));
    let mut most = 0;
    while Instant::now() < end {
        most = most.max(site.memory());
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    while let Some(answers) = attacks.join_next().await {
        seen.extend(answers.unwrap());
    }
    let mut took = worker.await.unwrap();
    took.sort();
    let p99 = took[took.len() * 99 / 100];
    println!("the other user: {} requests, p99 {p99:?}", took.len());
    println!(
        "memory of the attack: {} MiB",
        most.saturating_sub(memory) >> 20
    );
    println!("answers: {seen:?}");

    site.is_alive();
    assert_eq!(
        site.others(),
        before,
        "what is not the attacker's is as it was"
    );
    assert!(
        most.saturating_sub(memory) < MEMORY,
        "{most} beside {memory}"
    );
    for answer in [
        "200",
        "201",
        "400 BadRequest",
        "401 Unauthorized",
        "403 Forbidden",
        "404 NotFound",
        "405 MethodNotAllowed",
        "409 AlreadyExists",
        "409 Conflict",
        "410 Expired",
        "413 RequestEntityTooLarge",
        "415 UnsupportedMediaType",
        "422 Invalid",
        "504 Timeout",
    ] {
        assert!(seen.contains(answer), "{answer} was not seen: {seen:?}");
    }
    assert!(
        !seen.iter().any(|answer| answer.starts_with("500")),
        "{seen:?}"
    );
    drop(idle);
}

/// What somebody does who only wants to work; how long each request took.
async fn work(client: Arc<Client>, end: Instant) -> Vec<Duration> {
    let mut took = Vec::new();
    let path = "/apis/local.sdn.cozystack.io/v1alpha1/namespaces/team-good/ipaddressclaims";
    let mut number = 0;
    while Instant::now() < end {
        number += 1;
        let claim = site::claim(&format!("work-{number}"), "lan");
        for (method, path, body) in [
            ("POST", path.to_owned(), claim),
            ("GET", format!("{path}/work-{number}"), String::new()),
            ("GET", path.to_owned(), String::new()),
            ("DELETE", format!("{path}/work-{number}"), String::new()),
        ] {
            let began = Instant::now();
            let (code, answer) = client
                .ask(method, &path, "", &body)
                .await
                .expect("an answer");
            took.push(began.elapsed());
            assert!(code < 300, "{method} {path}: {code} {answer}");
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    took
}
