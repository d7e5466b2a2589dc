//! Pools of every size, up to the last address, and what a record can take.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::future::join_all;
use ipledger_core::api::{
    Allocation, IPAMConfigSpec, IPHolder, IPHolderSpec, IPPool, IPPoolSpec, Kind, Object,
    Timestamp, validate,
};
use ipledger_core::blocks::{Assign, Refused, Release, Reply, Request, Usage};
use ipledger_core::net::{Family, Ip};
use ipledger_core::store::{Store, StoreExt};
use serde_json::json;

use crate::world::{ask, with};

#[tokio::test]
async fn each_address_of_the_smallest_pools_is_given_once() {
    for (cidr, size, addresses) in [
        ("10.0.0.0/31", 31, 2),
        ("10.0.0.7/32", 32, 1),
        ("fd00::6/127", 127, 2),
        ("fd00::7/128", 128, 1),
    ] {
        with(&[(cidr, size)], async |w| {
            let one = |i: usize| match cidr.contains(':') {
                true => ask(&format!("h{i}"), 0, 1),
                false => ask(&format!("h{i}"), 1, 0),
            };
            for i in 0..addresses {
                w.assign("n1", one(i)).await.unwrap();
            }
            assert_eq!(w.held().await.len(), addresses);
            let full = w.assign("n1", one(9)).await.unwrap_err();
            assert!(matches!(full, Refused::Exhausted { .. }), "{cidr}: {full}");
        })
        .await;
    }
}

#[tokio::test]
async fn ipv6_pools_of_every_length_give_any_address_and_their_last_one() {
    for prefix in 16..=128_u32 {
        let cidr = format!("fd00::/{prefix}");
        with(&[(&cidr, prefix.max(122).into())], async |w| {
            let hosts = u128::MAX.checked_shr(prefix).unwrap_or(0);
            let first = Ip::parse("fd00::").unwrap();
            let last = Ip::from_number(Family::V6, first.number() | hosts).unwrap();
            let exact = Assign {
                ips: vec![last],
                ..ask("last", 0, 0)
            };
            assert_eq!(w.assign("n1", exact).await.unwrap(), [last], "{cidr}");
            let any = w.assign("n1", ask("any", 0, 1)).await;
            assert_eq!(any.is_ok(), prefix < 128, "{cidr}: {any:?}");
        })
        .await;
    }
}

#[tokio::test]
async fn a_request_for_more_than_a_block_has_takes_several_and_gives_all_back() {
    with(&[("10.0.0.0/24", 26)], async |w| {
        let ips = w.assign("n1", ask("many", 100, 0)).await.unwrap();
        assert_eq!(ips.iter().collect::<BTreeSet<_>>().len(), 100);
        assert_eq!(w.names(Kind::IPBlock).await.len(), 2);
        assert_eq!(w.release("n1", "many").await.len(), 100);
        assert!(w.held().await.is_empty());
    })
    .await;
}

#[tokio::test]
async fn an_address_that_is_given_back_twice_is_free_once() {
    with(&[("10.0.0.0/24", 28)], async |w| {
        let ips = w.assign("n1", ask("a", 3, 0)).await.unwrap();
        let only = |ip: Ip| {
            Request::Release(Release {
                handle: "a".to_owned(),
                ip: Some(ip),
                stamp: None,
            })
        };
        let given = w.blocks.ask("n1", only(ips[0])).await.unwrap();
        assert_eq!(given, Reply::Released(vec![ips[0]]));
        let again = w.blocks.ask("n1", only(ips[0])).await.unwrap();
        assert_eq!(again, Reply::Released(Vec::new()));
        assert_eq!(w.release("n1", "a").await, ips[1..]);
        let record = w.holder("n1").await.unwrap().spec;
        assert_eq!((record.freed, record.allocations.len()), (ips, 0));
    })
    .await;
}

#[tokio::test]
async fn handles_that_differ_only_in_case_are_two_workloads() {
    with(&[("10.0.0.0/24", 28)], async |w| {
        assert_ne!(w.one("n1", "Web").await, w.one("n1", "web").await);
    })
    .await;
}

#[tokio::test]
async fn an_empty_block_that_is_of_no_use_to_a_request_makes_room_for_another_one() {
    with(&[("10.0.0.0/24", 26)], async |w| {
        w.configure(|config| config.spec.max_blocks_per_host = 1)
            .await;
        w.one("n1", "a").await;
        w.release("n1", "a").await;
        w.edit::<IPPoolSpec>("p0", |pool| pool.disabled = true)
            .await;
        w.pool("new", "10.1.0.0/24", 26).await;
        assert!(w.one("n1", "b").await.starts_with("10.1.0."));
        assert_eq!(w.holder("n1").await.unwrap().spec.blocks.len(), 1);
    })
    .await;
}

#[tokio::test]
async fn requests_at_once_take_no_more_blocks_than_a_node_may_have() {
    let pools = [0, 1, 2, 3, 4].map(|i| format!("10.{i}.0.0/26"));
    let pools: Vec<_> = pools.iter().map(|cidr| (cidr.as_str(), 30)).collect();
    with(&pools, async |w| {
        w.configure(|config| config.spec.max_blocks_per_host = 3)
            .await;
        let of = |pool: &str| Assign {
            pools: vec![pool.to_owned()],
            ..ask(pool, 1, 0)
        };
        for pool in ["p0", "p1"] {
            w.assign("n1", of(pool)).await.unwrap();
            w.release("n1", pool).await;
        }
        // The first one waits for its block, and the others are served together then.
        let all = ["p2", "p3", "p4", "p0", "p1"].map(|pool| w.assign("n1", of(pool)));
        let served = join_all(all).await.iter().filter(|r| r.is_ok()).count();
        assert_eq!(served, 3);
        assert_eq!(w.holder("n1").await.unwrap().spec.blocks.len(), 3);
    })
    .await;
}

#[tokio::test]
async fn the_last_free_address_is_found_however_many_nodes_have_none() {
    with(&[("10.0.0.0/26", 32)], async |w| {
        for i in 0..64 {
            w.node(&format!("m{i}")).await;
            w.one(&format!("m{i}"), "a").await;
        }
        w.release("m7", "a").await;
        for handle in ["a", "b", "c", "d"] {
            w.one("n1", handle).await;
            w.release("n1", handle).await;
        }
    })
    .await;
}

#[tokio::test]
async fn the_limit_of_blocks_holds_for_each_family_and_is_told() {
    with(&[("10.0.0.0/24", 32), ("fd00::/120", 128)], async |w| {
        w.configure(|config| config.spec.strict_affinity = true)
            .await;
        w.assign("n1", ask("all", 20, 20)).await.unwrap();
        let error = w.assign("n1", ask("b", 1, 0)).await.unwrap_err();
        let says = "the node has 20 of at most 20 blocks";
        assert!(error.to_string().contains(says), "{error}");
        // Whatever had filled them: as soon as it is gone, others are served.
        w.release("n1", "all").await;
        w.assign("n1", ask("b", 20, 20)).await.unwrap();
    })
    .await;
}

#[tokio::test]
async fn a_configuration_that_cannot_be_read_stops_nobody_and_none_is_written() {
    with(&[("10.0.0.0/24", 28)], async |w| {
        w.one("n1", "a").await;
        assert_eq!(w.names(Kind::IPAMConfig).await, [""; 0]);
        let broken = json!({
            "apiVersion": "ipam.local.sdn.cozystack.io/v1alpha1",
            "kind": "IPAMConfig",
            "metadata": {"name": "default"},
            "spec": {"strictAffinity": true, "maxBlocksPerHost": "many"},
        });
        let broken = Object::from_value(broken).unwrap();
        w.store.create(broken).await.unwrap();
        w.caught_up().await;
        w.one("n2", "b").await;
        assert_eq!(w.blocks.space().config(), &IPAMConfigSpec::default());
    })
    .await;
}

/// 64 hexadecimal digits, and what is known of a container.
fn workload(i: usize) -> (String, BTreeMap<String, String>) {
    let known = [
        ("namespace", "production-of-something"),
        ("pod", "a-deployment-with-a-long-name-5d8c7b9f6c-x2x4z"),
        ("uid", "9f2c7a52-6f0e-4c3c-9a53-0d7f0f0c4f11"),
    ];
    let known = known.map(|(name, value)| (name.to_owned(), value.to_owned()));
    (format!("{i:064x}"), BTreeMap::from(known))
}

#[tokio::test]
async fn the_largest_block_can_be_filled() {
    with(&[], async |w| {
        let mut pool = IPPool::default();
        pool.metadata.name = "p".to_owned();
        pool.spec.cidr = "10.0.0.0/8".to_owned();
        let mut is_taken = |size: &u32| {
            pool.spec.block_size = Some(u64::from(*size));
            validate::validate_create(&pool.to_object().unwrap()).is_empty()
        };
        let largest = (8..=32).find(|size| is_taken(size)).unwrap();
        let count = 1_usize << (32 - largest);
        let mut record = IPHolder::default();
        record.metadata.name = "n1".to_owned();
        for i in 0..count {
            let (handle, attributes) = workload(i);
            let allocation = Allocation {
                sequence: 1_000_000,
                since: Timestamp::default(),
                ips: vec![Ip::parse("10.100.100.100").unwrap()],
                attributes,
            };
            record.spec.allocations.insert(handle, allocation);
        }
        let stored = w.store.create_resource::<IPHolderSpec>(&record).await;
        assert!(stored.is_ok(), "{count} addresses: {}", stored.unwrap_err());
    })
    .await;
}

#[tokio::test]
async fn a_record_without_room_says_so_and_takes_what_is_smaller() {
    with(&[("10.0.0.0/24", 26)], async |w| {
        let small = w.store.as_ref().clone().with_max_object_bytes(2_000);
        let blocks = w.another_on(Arc::new(small)).await;
        let wordy = |i: usize| {
            let (handle, attributes) = workload(i);
            Request::Assign(Assign {
                attributes,
                ..ask(&handle, 1, 0)
            })
        };
        let mut last = Ok(());
        for i in 0..8 {
            last = blocks.ask("n1", wordy(i)).await.map(drop);
        }
        assert_eq!(last, Err(Refused::RecordFull("n1".to_owned())));
        let short = Request::Assign(ask("a", 1, 0));
        assert!(blocks.ask("n1", short).await.is_ok());
    })
    .await;
}

#[tokio::test]
async fn a_node_that_only_borrows_fits_together_with_the_rest() {
    with(&[("10.0.0.0/30", 30)], async |w| {
        w.one("n1", "a").await;
        w.one("n2", "b").await;
        assert_eq!(w.names(Kind::IPBlock).await.len(), 1);
        assert_eq!(Usage::read(&*w.store).await.unwrap().problems(), []);
    })
    .await;
}

#[tokio::test]
async fn a_node_with_windows_keeps_four_addresses_of_each_block_for_its_system() {
    with(&[("10.0.0.0/27", 29)], async |w| {
        w.label("n1", "kubernetes.io/os", "windows").await;
        let mut last: Vec<u8> = Vec::new();
        for i in 0..8 {
            let ip = w.one("n1", &format!("h{i}")).await;
            last.push(ip.rsplit('.').next().unwrap().parse::<u8>().unwrap() % 8);
        }
        assert_eq!(last, [3, 4, 5, 6, 3, 4, 5, 6]);
        assert_eq!(w.names(Kind::IPBlock).await.len(), 2);
    })
    .await;
    // It does not lend them either.
    with(&[("10.0.0.0/28", 28)], async |w| {
        w.label("n1", "kubernetes.io/os", "windows").await;
        assert_eq!(w.one("n1", "own").await, "10.0.0.3");
        assert_eq!(w.one("n2", "borrowed").await, "10.0.0.4");
    })
    .await;
}

#[tokio::test]
async fn small_or_reserved_blocks_do_not_use_up_the_quota_of_a_request_that_a_free_block_can_serve()
{
    for free in 0..4 {
        with(&[("10.1.0.0/28", 31), ("10.0.0.0/28", 30)], async |w| {
            w.configure(|config| config.spec.max_blocks_per_host = 1)
                .await;
            let mut firsts = vec!["10.0.0.0", "10.0.0.4", "10.0.0.8", "10.0.0.12"];
            let first = firsts.remove(free);
            w.reserve(&firsts).await;
            let ips = w.assign("n1", ask("four", 4, 0)).await.unwrap();
            assert_eq!(ips[0].to_string(), first);
        })
        .await;
    }
}

#[tokio::test]
async fn a_full_record_has_room_for_all_of_its_addresses_to_rest() {
    with(&[("10.0.0.0/22", 24)], async |w| {
        w.configure(|config| config.spec.cooldown_seconds = 60)
            .await;
        let small = w.store.as_ref().clone().with_max_object_bytes(20_000);
        let blocks = w.another_on(Arc::new(small)).await;
        let mut held = Vec::new();
        for handle in (0..20).map(|i| format!("{i:0>200}")) {
            match blocks.ask("n1", Request::Assign(ask(&handle, 8, 0))).await {
                Ok(_) => held.push(handle),
                Err(refused) => assert_eq!(refused, Refused::RecordFull("n1".to_owned())),
            }
        }
        assert!(held.len() > 4, "{held:?}");
        for handle in held {
            let (ip, stamp) = (None, None);
            let release = Request::Release(Release { handle, ip, stamp });
            blocks.ask("n1", release).await.unwrap();
        }
    })
    .await;
}
