//! Hosts that list what lives on them.

use super::*;

#[tokio::test]
async fn what_a_host_has_not_listed_stays_until_its_next_list() {
    with(POOLS, async |w| {
        let gc = Gc::of(w).await;
        let old = w.one("n1", "old").await;
        let restarts = w.one("n1", "restarts").await;
        list(w, &[&old, &restarts]).await;
        list(w, &[&old]).await;
        gc.scan_after(2 * GRACE).await;
        w.label("n1", "zone", "a").await;
        gc.scan().await;
        assert_eq!(gc.held().await, 2, "a label says nothing of what lives");
        list(w, &[&old, &restarts]).await;
        gc.scan().await;
        assert_eq!(gc.held().await, 2);
    })
    .await;
}

#[tokio::test]
async fn what_a_host_does_not_list_goes_back_unless_it_was_assigned_since_the_list_before() {
    with(POOLS, async |w| {
        let gc = Gc::of(w).await;
        let old = w.one("n1", "old").await;
        w.one("n1", "gone").await;
        let list = async |ips: &[&str]| list(w, ips).await;
        list(&[&old]).await;
        gc.scan_after(2 * GRACE).await;
        assert_eq!(gc.held().await, 2, "the first list counts for nothing");
        let new = w.one("n1", "new").await;
        list(&[&old]).await;
        gc.scan_after(2 * GRACE).await;
        assert_eq!(gc.held().await, 3, "nobody has looked since");
        list(&[&old, &new]).await;
        gc.scan().await;
        let held: Vec<String> = w.held().await.into_values().collect();
        assert_eq!(held, ["n1/old", "n1/new"]);
    })
    .await;
}

#[tokio::test]
async fn a_list_takes_nothing_that_another_host_lists_or_that_it_cannot_know_of() {
    with(POOLS, async |w| {
        let gc = Gc::of(w).await;
        let moved = w.one("n1", "moved").await;
        let guest = with_attributes(
            ask("guest", 1, 0),
            &[("vm", "db"), ("namespace", "default")],
        );
        w.assign("n1", guest).await.unwrap();
        gc.assign("n1", "default/misspelt").await;
        for (elsewhere, held) in [(moved.as_str(), 3), ("192.0.2.2", 2)] {
            for _ in 0..4 {
                list(w, &["192.0.2.1"]).await;
                list_on(w, "n2", &[elsewhere]).await;
                gc.scan_after(GRACE).await;
            }
            assert_eq!(gc.held().await, held);
        }
        assert!(gc.collector.kept("n1")["default/misspelt"].contains("no valid name"));
    })
    .await;
}

#[tokio::test]
async fn a_host_that_sends_no_more_lists_is_named() {
    with(POOLS, async |w| {
        let gc = Gc::of(w).await;
        list(w, &[&w.one("n1", "web").await]).await;
        gc.scan().await;
        assert!(gc.collector.silent().is_empty());
        w.clock.advance(10 * GRACE);
        assert_eq!(gc.collector.silent(), ["n1"], "its timer has stopped");
    })
    .await;
}
