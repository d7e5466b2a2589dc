//! What the collector costs and remembers when there is much to collect.

use super::*;

#[tokio::test]
async fn of_many_deleted_nodes_one_that_cannot_be_cleaned_stops_no_other() {
    with(POOLS, async |w| {
        let gc = Gc::of(w).await;
        for i in 3..15 {
            w.node(&format!("n{i}")).await;
        }
        for i in 1..15 {
            gc.assign(&format!("n{i}"), &format!("p{i}")).await;
        }
        let odd = with_attributes(ask("odd", 1, 0), &[("type", "of somebody else")]);
        w.assign("n7", odd).await.unwrap();
        for i in 1..15 {
            gc.delete(&node(&format!("n{i}"))).await;
        }
        gc.scan().await;
        assert_eq!(gc.held().await, 1);
        assert_eq!(w.names(Kind::IPHolder).await, ["n7"]);
        assert_eq!(w.names(Kind::IPBlock).await.len(), 1);
    })
    .await;
}

#[tokio::test]
async fn nothing_is_written_or_remembered_when_nothing_leaks() {
    with(POOLS, async |w| {
        let gc = Gc::of(w).await;
        let ip = gc.assign("n1", "web").await;
        gc.run("web", "n1", &[&ip]).await;
        gc.scan().await;
        let revision = w.store.barrier(Kind::IPHolder).await.unwrap();
        gc.scan_after(10 * GRACE).await;
        assert_eq!(w.store.barrier(Kind::IPHolder).await.unwrap(), revision);
        w.blocks.ask("n1", Request::Vacate).await.unwrap();
        gc.delete(&node("n1")).await;
        gc.delete(&node("n2")).await;
        gc.delete(&Key::pod("default", "web")).await;
        gc.scan().await;
        gc.scan().await;
        assert!(gc.collector.is_empty());
    })
    .await;
}

#[tokio::test]
async fn many_leaks_of_a_node_cost_as_many_requests_as_one() {
    with(&[("10.0.0.0/16", 24)], async |w| {
        let gc = Gc::of(w).await;
        let mut costs = Vec::new();
        for (name, count) in [("n1", 1), ("n2", 200)] {
            for i in 0..count {
                gc.assign(name, &format!("p{i}")).await;
            }
            gc.delete(&node(name)).await;
            let before = gc.requests();
            gc.scan().await;
            costs.push(gc.requests() - before);
            assert_eq!(gc.held().await, 0);
        }
        assert_eq!(costs[0], costs[1]);
    })
    .await;
}

#[tokio::test]
async fn hundreds_of_deleted_nodes_are_cleaned_in_one_scan_although_one_fails() {
    with(&[("10.0.0.0/16", 28)], async |w| {
        let gc = Gc::of(w).await;
        for i in 0..3 * HISTORIES {
            let name = format!("gone-{i}");
            w.node(&name).await;
            gc.assign(&name, "dead").await;
            gc.delete(&node(&name)).await;
        }
        let stuck = Key::cluster(Kind::IPHolder, "gone-1");
        damage(w, &stuck).await;
        w.caught_up().await;
        for key in gc.collector.all_keys() {
            // The collector paces itself.
            w.clock.advance(1);
            let pass = gc.collector.reconcile(&key).await;
            // The work queue retries a failed pass with back-off.
            assert_eq!(matches!(pass.next, Next::Failed(_)), key == stuck, "{key}");
        }
        assert_eq!(w.names(Kind::IPHolder).await, ["gone-1"]);
        assert_eq!(w.names(Kind::IPBlock).await.len(), 1);
    })
    .await;
}

#[tokio::test]
async fn nothing_is_remembered_of_thousands_of_nodes_blocks_and_pods_that_came_and_went() {
    let is_long = std::env::var_os("IPLEDGER_LONG_SEARCH").is_some();
    with(POOLS, async |w| {
        let gc = Gc::of(w).await;
        let mut there = vec!["n1".to_owned(), "n2".to_owned()];
        for i in 0..if is_long { 10_000 } else { HISTORIES } {
            let name = format!("node-{i}");
            w.node(&name).await;
            let ip = gc.assign(&name, &name).await;
            gc.run(&name, &name, &[&ip]).await;
            there.push(name.clone());
            gc.delete(&Key::pod("default", name)).await;
            // Not in the order in which they came.
            let gone = there.swap_remove(i as usize * 7 % there.len());
            gc.delete(&node(&gone)).await;
            gc.scan_after(1).await;
        }
        for name in there {
            gc.delete(&node(&name)).await;
        }
        gc.scan_after(1).await;
        assert!(gc.collector.is_empty());
        assert_eq!(w.names(Kind::IPBlock).await, [""; 0]);
    })
    .await;
}
