//! Who is served from a pool, and what becomes of its blocks when that changes.

use std::collections::BTreeMap;

use ipledger_core::api::{
    IPPool, IPPoolSpec, Key, Kind, Resource, find_condition, names, validate,
};
use ipledger_core::blocks::{Assign, Refused, Usage};
use ipledger_core::net::Ip;
use ipledger_core::store::{ReadAt, StoreExt};

use crate::world::{World, ask, with};

impl World {
    async fn find_pool(&self, name: &str) -> Option<IPPool> {
        let key = Key::cluster(Kind::IPPool, name);
        self.store.find(&key, ReadAt::Latest).await.unwrap()
    }

    /// Why nodes take blocks from a pool, or do not.
    async fn reason(&self, name: &str) -> String {
        let status = self.find_pool(name).await.unwrap().status.unwrap();
        let condition = find_condition(&status.conditions, names::condition::ALLOCATABLE);
        condition.unwrap().reason.clone()
    }
}

fn from(pools: &[&str], ask: Assign) -> Assign {
    let pools = pools.iter().map(|pool| (*pool).to_owned()).collect();
    Assign { pools, ..ask }
}

#[tokio::test]
async fn a_pool_whose_range_only_kubernetes_takes_says_that_it_cannot_be_used() {
    with(&[], async |w| {
        w.look_after().await;
        // It ends with the loopback addresses.
        w.pool("wide", "96.0.0.0/3", 26).await;
        w.caught_up().await;
        assert_eq!(w.reason("wide").await, "InvalidRange");
    })
    .await;
}

#[tokio::test]
async fn a_pool_that_is_named_has_to_be_for_the_node_all_the_same() {
    with(&[("10.0.0.0/24", 28), ("10.1.0.0/24", 28)], async |w| {
        w.label("n1", "zone", "west").await;
        for (pool, zone) in [("p0", "zone=east"), ("p1", "zone=west")] {
            w.edit::<IPPoolSpec>(pool, |pool| pool.node_selector = zone.to_owned())
                .await;
        }
        let both = from(&["p0", "p1"], ask("a", 1, 0));
        let ips = w.assign("n1", both).await.unwrap();
        assert!(ips[0].to_string().starts_with("10.1."), "{ips:?}");
        let east = from(&["p0"], ask("b", 1, 0));
        let error = w.assign("n1", east).await.unwrap_err();
        assert!(matches!(error, Refused::NoPool(_)), "{error}");
    })
    .await;
}

#[tokio::test]
async fn a_pool_serves_only_the_workloads_that_it_is_for() {
    with(&[("10.0.0.0/24", 28)], async |w| {
        w.edit::<IPPoolSpec>("p0", |pool| {
            pool.workload_selector = "type!=tunnel,namespace notin (guests)".to_owned();
        })
        .await;
        let of = |handle: &str, name: &str, value: &str| Assign {
            ips: vec![Ip::parse("10.0.0.7").unwrap()],
            attributes: BTreeMap::from([(name.to_owned(), value.to_owned())]),
            ..ask(handle, 0, 0)
        };
        for other in [of("t", "type", "tunnel"), of("g", "namespace", "guests")] {
            let error = w.assign("n1", other).await.unwrap_err();
            assert!(matches!(error, Refused::NoPool(_)), "{error}");
        }
        assert!(w.assign("n1", of("a", "namespace", "db")).await.is_ok());
        w.one("n1", "says-nothing-of-itself").await;
    })
    .await;
}

#[tokio::test]
async fn a_request_may_name_a_pool_for_each_family() {
    let pools = [
        ("10.0.0.0/24", 28),
        ("10.1.0.0/24", 28),
        ("fd00::/120", 124),
        ("fd01::/120", 124),
    ];
    with(&pools, async |w| {
        let named = from(&["p1", "p3"], ask("a", 1, 1));
        let ips = w.assign("n1", named.clone()).await.unwrap();
        let texts: Vec<String> = ips.iter().map(Ip::to_string).collect();
        assert!(texts[0].starts_with("10.1.") && texts[1].starts_with("fd01:"));
        assert_eq!(w.assign("n1", named).await.unwrap(), ips);
    })
    .await;
}

#[tokio::test]
async fn a_node_that_a_pool_does_not_select_any_more_gives_its_empty_blocks_up() {
    with(&[("10.0.0.0/24", 28)], async |w| {
        w.look_after().await;
        for node in ["n1", "n2"] {
            w.label(node, "zone", "a").await;
        }
        w.edit::<IPPoolSpec>("p0", |pool| pool.node_selector = "zone=a".to_owned())
            .await;
        w.one("n1", "a").await;
        w.one("n2", "b").await;
        w.release("n2", "b").await;
        assert_eq!(w.names(Kind::IPBlock).await.len(), 2);
        for node in ["n1", "n2"] {
            w.label(node, "zone", "b").await;
        }
        assert_eq!(w.names(Kind::IPBlock).await.len(), 1);
        assert_eq!(w.held().await.len(), 1);
        w.release("n1", "a").await;
        assert_eq!(w.names(Kind::IPBlock).await, [""; 0]);
    })
    .await;
}

#[tokio::test]
async fn a_pool_that_is_deleted_serves_nobody_and_goes_with_its_last_block() {
    with(&[("10.0.0.0/24", 28)], async |w| {
        w.look_after().await;
        assert_eq!(w.reason("p0").await, "Open");
        w.one("n1", "a").await;
        w.one("n2", "b").await;
        w.release("n2", "b").await;
        w.clock.advance(1);
        w.pool("young", "10.0.0.0/25", 26).await;
        w.delete(Kind::IPPool, "p0").await;
        assert_eq!(w.reason("p0").await, "Deleting");
        assert_eq!(w.reason("young").await, "Overlaps");
        assert_eq!(w.names(Kind::IPBlock).await.len(), 1, "n2 has given its up");
        for node in ["n1", "n2"] {
            assert!(w.assign(node, ask("c", 1, 0)).await.is_err());
        }
        w.release("n1", "a").await;
        w.caught_up().await;
        assert!(w.find_pool("p0").await.is_none());
        assert_eq!(w.reason("young").await, "Open");
        w.one("n1", "c").await;
    })
    .await;
}

#[tokio::test]
async fn a_pool_says_how_large_it_is_and_how_much_of_it_is_taken() {
    with(&[("10.0.0.0/28", 30)], async |w| {
        w.look_after().await;
        w.edit::<IPPoolSpec>("p0", |pool| pool.gateway = "10.0.0.1".to_owned())
            .await;
        w.reserve(&["10.0.0.1", "10.0.0.8/30"]).await;
        w.one("n1", "a").await;
        w.caught_up().await;
        let status = w.find_pool("p0").await.unwrap().status.unwrap();
        let told = (&*status.capacity, &*status.reserved, status.blocks);
        assert_eq!(told, ("16", "7", 1));
        let generation = w.find_pool("p0").await.unwrap().metadata.resource_version;
        w.one("n1", "b").await;
        w.caught_up().await;
        let after = w.find_pool("p0").await.unwrap().metadata.resource_version;
        assert_eq!(generation, after, "an address is no write to the pool");
        w.edit::<IPPoolSpec>("p0", |pool| pool.disabled = true)
            .await;
        assert_eq!(w.reason("p0").await, "Disabled");
    })
    .await;
}

#[tokio::test]
async fn a_full_network_with_a_router_is_full_in_the_numbers_too() {
    with(&[("10.0.0.0/29", 29)], async |w| {
        w.edit::<IPPoolSpec>("p0", |pool| pool.gateway = "10.0.0.1".to_owned())
            .await;
        w.assign("n1", ask("all", 5, 0)).await.unwrap();
        let pool = &Usage::read(&*w.store).await.unwrap().of_pools()[0];
        assert_eq!((pool.size, pool.used, pool.reserved), (8, 5, 3));
    })
    .await;
}

#[tokio::test]
async fn addresses_come_back_also_when_no_pool_is_left() {
    with(&[("10.0.0.0/24", 28), ("fd00::/120", 124)], async |w| {
        let ips = w.assign("n1", ask("a", 1, 1)).await.unwrap();
        for pool in ["p0", "p1"] {
            w.delete(Kind::IPPool, pool).await;
        }
        assert_eq!(w.release("n1", "a").await, ips);
        assert_eq!(w.names(Kind::IPBlock).await, [""; 0]);
    })
    .await;
}

#[tokio::test]
async fn a_block_whose_last_address_rests_goes_after_that() {
    with(&[("10.0.0.0/24", 28)], async |w| {
        w.configure(|config| config.spec.cooldown_seconds = 60)
            .await;
        w.one("n1", "a").await;
        w.delete(Kind::IPPool, "p0").await;
        w.release("n1", "a").await;
        assert_eq!(w.names(Kind::IPBlock).await.len(), 1);
        w.clock.advance(60);
        w.release("n1", "nothing").await;
        assert_eq!(w.names(Kind::IPBlock).await, [""; 0]);
    })
    .await;
}

#[test]
fn a_pool_that_no_node_could_use_is_refused_when_it_is_made() {
    let errors = |cidr: &str, size: Option<u64>, selector: &str| {
        let mut pool = Resource::<IPPoolSpec>::default();
        pool.metadata.name = "p".to_owned();
        pool.spec.cidr = cidr.to_owned();
        pool.spec.block_size = size;
        pool.spec.workload_selector = selector.to_owned();
        let errors = validate::validate_create(&pool.to_object().unwrap());
        let errors = errors.iter().map(ToString::to_string);
        errors.collect::<Vec<_>>().join("; ")
    };
    for (cidr, size, selector, says) in [
        ("fd00::/48", Some(64), "", "prefix length of 116 to 128"),
        ("10.0.0.0/8", Some(19), "", "prefix length of 20 to 32"),
        ("10.0.0.0/28", None, "", "prefix length of 28 to 32, not 26"),
        ("0.0.0.0/0", None, "", "spec.cidr"),
        ("::/0", None, "", "spec.cidr"),
        ("10.0.0.1/24", None, "", "spec.cidr"),
        ("10.0.0.1-10.0.0.9", None, "", "must be one prefix"),
        ("10.0.0.0/24", None, "a=(", "spec.workloadSelector"),
    ] {
        let said = errors(cidr, size, selector);
        assert!(said.contains(says), "{cidr}: {said}");
    }
    assert_eq!(errors("10.0.0.0/8", Some(20), "type=tunnel"), "");
}

#[tokio::test]
async fn an_empty_block_makes_room_for_the_block_of_an_address_that_is_named() {
    with(&[("10.0.0.0/28", 30)], async |w| {
        w.configure(|config| config.spec.max_blocks_per_host = 1)
            .await;
        for ip in ["10.0.0.1", "10.0.0.9"] {
            let mut exact = ask("a", 0, 0);
            exact.ips.push(ip.parse().unwrap());
            w.assign("n1", exact).await.unwrap();
            w.release("n1", "a").await;
        }
        assert_eq!(w.holder("n1").await.unwrap().spec.blocks.len(), 1);
    })
    .await;
}
