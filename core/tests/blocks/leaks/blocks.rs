//! Blocks that nobody needs go back to their pool.

use super::*;

#[tokio::test]
async fn blocks_that_stay_empty_go_back_and_a_node_keeps_one() {
    with(&[("10.0.0.0/24", 31)], async |w| {
        let gc = Gc::of(w).await;
        for i in 0..15 {
            let ip = gc.assign("n1", &format!("p{i}")).await;
            gc.run(&format!("p{i}"), "n1", &[&ip]).await;
        }
        assert_eq!(w.names(Kind::IPBlock).await.len(), 8);
        for i in 4..15 {
            w.release("n1", &format!("p{i}")).await;
        }
        gc.scan_after(GRACE - 1).await;
        assert_eq!(w.names(Kind::IPBlock).await.len(), 8);
        gc.scan_after(1).await;
        assert_eq!(w.names(Kind::IPBlock).await.len(), 2);
        for i in 0..4 {
            w.release("n1", &format!("p{i}")).await;
        }
        gc.scan_after(10 * GRACE).await;
        assert_eq!(w.names(Kind::IPBlock).await.len(), 1);
    })
    .await;
}

#[tokio::test]
async fn a_node_that_is_moved_from_another_address_management_keeps_its_empty_blocks() {
    with(&[("10.0.0.0/24", 31)], async |w| {
        let gc = Gc::of(w).await;
        for i in 0..4 {
            gc.assign("n1", &format!("p{i}")).await;
        }
        let mark = |label: bool| {
            move |node: &mut Node| {
                let migrating = "ipam.local.sdn.cozystack.io/migrating".to_owned();
                node.metadata.labels.remove(&migrating);
                if label {
                    node.metadata.labels.insert(migrating, String::new());
                }
                true
            }
        };
        let part = Part::Main;
        w.store
            .update_with(&node("n1"), part, mark(true))
            .await
            .unwrap();
        for i in 0..4 {
            w.release("n1", &format!("p{i}")).await;
        }
        gc.scan_after(3 * GRACE).await;
        assert_eq!(w.names(Kind::IPBlock).await.len(), 2);
        w.store
            .update_with(&node("n1"), part, mark(false))
            .await
            .unwrap();
        gc.scan_after(GRACE - 1).await;
        assert_eq!(
            w.names(Kind::IPBlock).await.len(),
            2,
            "the time begins anew"
        );
        gc.scan_after(1).await;
        assert_eq!(w.names(Kind::IPBlock).await.len(), 1);
    })
    .await;
}

#[tokio::test]
async fn a_block_that_was_given_up_and_not_deleted_goes_although_nobody_asks() {
    with(POOLS, async |w| {
        let gc = Gc::of(w).await;
        w.one("n1", "a").await;
        w.release("n1", "a").await;
        w.edit::<IPHolderSpec>("n1", |record| {
            let block = record.blocks.remove(0);
            record.leaving.insert(block.uid.clone(), block);
        })
        .await;
        gc.scan_after(59).await;
        assert_eq!(w.names(Kind::IPBlock).await.len(), 1);
        gc.scan_after(1).await;
        assert_eq!(w.names(Kind::IPBlock).await, [""; 0]);
    })
    .await;
}

#[tokio::test]
async fn a_block_that_no_record_lists_goes_with_its_node() {
    with(POOLS, async |w| {
        let gc = Gc::of(w).await;
        let mut block = IPBlock::default().spec;
        (block.cidr, block.holder) = ("10.0.0.16/28".to_owned(), "n1".to_owned());
        block.pool.name = "p0".to_owned();
        w.create("10-0-0-16-28", block).await;
        gc.scan_after(GRACE).await;
        assert_eq!(
            w.names(Kind::IPBlock).await.len(),
            1,
            "its node may be about to list it"
        );
        gc.delete(&node("n1")).await;
        gc.scan().await;
        assert_eq!(w.names(Kind::IPBlock).await, [""; 0]);
        assert_eq!(w.names(Kind::IPHolder).await, [""; 0]);
    })
    .await;
}

#[tokio::test]
async fn a_block_that_was_taken_and_never_listed_goes_although_its_node_lives() {
    with(POOLS, async |w| {
        let gc = Gc::of(w).await;
        w.one("n1", "a").await;
        w.release("n1", "a").await;
        w.edit::<IPHolderSpec>("n1", |record| record.blocks.clear())
            .await;
        gc.scan_after(60).await;
        assert_eq!(w.names(Kind::IPBlock).await, [""; 0]);
    })
    .await;
}

#[tokio::test]
async fn a_node_whose_blocks_are_full_of_leaks_assigns_again_once_they_are_collected() {
    with(&[("10.0.0.0/24", 31)], async |w| {
        let gc = Gc::in_cluster(w).await;
        for i in 0..40 {
            gc.assign("n1", &format!("dead-{i}")).await;
        }
        assert!(w.assign("n1", ask("next", 1, 0)).await.is_err());
        gc.scan_after(GRACE).await;
        w.one("n1", "next").await;
    })
    .await;
}

#[tokio::test]
async fn a_node_keeps_its_last_block_of_each_family() {
    with(POOLS, async |w| {
        let gc = Gc::of(w).await;
        w.assign("n1", ask("both", 1, 1)).await.unwrap();
        w.assign("n1", ask("six", 0, 1)).await.unwrap();
        w.release("n1", "both").await;
        gc.scan_after(10 * GRACE).await;
        assert_eq!(w.names(Kind::IPBlock).await.len(), 2);
    })
    .await;
}
