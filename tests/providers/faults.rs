//! A provider that refuses, lags and forgets. Unless a test says otherwise the driver has its default times, and minutes are real.

use std::time::{Duration, Instant};

use ipledger_core::api::Kind::{self, IPAddress, IPAddressClaim, IPAddressClass, Service};
use ipledger_drivers::provider::INTERFACE;
use ipledger_tests::moto::{Account, Call, Fault};
use serde_json::json;

use crate::site::{QUICK, Site, account, let_sweeps_pass, text, until};

const MINUTE: Duration = Duration::from_secs(60);
/// Where an attempt takes two calls, this interval keeps a test to one real minute.
const HALF: (&str, Duration) = ("--check-interval 30s", Duration::from_secs(30));
const LAG: Duration = Duration::from_secs(30);

fn refuse(aws: &Account, with: &'static str, status: u16, code: &'static str) {
    aws.plan(move |call| {
        call.form
            .contains(with)
            .then_some(Fault::Refuse(status, code))
    });
}

fn gaps(calls: &[Call]) -> Vec<Duration> {
    calls
        .windows(2)
        .map(|pair| pair[1].at - pair[0].at)
        .collect()
}

/// Every call but the surveys, which are made for the whole account whatever happens.
fn but_surveys(aws: &Account) -> Vec<Call> {
    let mut all = aws.calls("");
    all.retain(|call| call.action != "DescribeAddresses" || call.form.contains("Filter"));
    all
}

/// An edit that changes nothing of importance.
fn touch(site: &Site, kind: Kind, name: &str) {
    site.annotate(
        kind,
        name,
        &json!({"edited": format!("{:?}", Instant::now())}),
    );
}

/// Waits for the second `refused` call while somebody edits all the time. The second attempt must have waited an interval for
/// each call of the first.
fn assert_one_call_in(
    interval: Duration,
    calls: impl Fn() -> Vec<Call>,
    refused: &str,
    edit: impl Fn(),
) {
    let is_refused = |call: &Call| call.form.contains(refused);
    until("it is tried again", || {
        edit();
        calls().into_iter().filter(is_refused).count() >= 2
    });
    let calls = calls();
    let first = calls.iter().position(is_refused).unwrap() + 1;
    let least = interval * u32::try_from(first).unwrap();
    assert!(calls[first].at - calls[0].at >= least, "{calls:?}");
}

#[test]
fn a_throttled_call_is_repeated_ever_more_slowly_until_it_passes() {
    let (aws, site) = (account(), Site::for_aws());
    refuse(&aws, "AllocateAddress", 503, "RequestLimitExceeded");
    let _driver = site.drive_aws(&aws, "");
    site.claim("web", "drop");
    site.until_reason(IPAddressClaim, "web", "ProviderThrottled");
    until("it was tried often", || {
        aws.calls("AllocateAddress").len() >= 4
    });
    aws.plan(|_| None);
    let (_, id) = site.bound("web");
    assert_eq!(aws.ids(), [id]);
    let gaps = gaps(&aws.calls("AllocateAddress"));
    assert!(
        gaps.iter()
            .zip([1, 2, 4, 8])
            .all(|(gap, least)| gap.as_secs() >= least)
            && gaps[0] < MINUTE,
        "{gaps:?}"
    );
}

#[test]
fn at_its_quota_a_class_makes_one_call_an_interval_for_all_its_claims_and_holds_up_no_other() {
    let (aws, site) = (account(), Site::for_aws());
    refuse(&aws, "Value=keep", 400, "AddressLimitExceeded");
    let _driver = site.drive_aws(&aws, HALF.0);
    for claim in ["a", "b", "c"] {
        site.claim(claim, "keep");
        site.until_reason(IPAddressClaim, claim, "ProviderQuotaExceeded");
    }
    let (address, _) = site.obtain("other", "drop");
    let other = text(&site.get(IPAddressClaim, "other")["metadata"]["uid"]);
    let calls = || {
        let mut all = but_surveys(&aws);
        all.retain(|call| !call.form.contains(&other));
        all
    };
    assert_one_call_in(HALF.1, calls, "Value=keep", || {
        touch(&site, IPAddressClaim, "a")
    });
    // A release makes room, and nobody waits for the minute then.
    aws.plan(|_| None);
    site.give_up("other", &address);
    let _ = ["a", "b", "c"].map(|claim| site.bound(claim));
    assert!(gaps(&aws.calls("Value=keep"))[1] < MINUTE);
    assert_eq!(aws.ids().len(), 3);
}

#[test]
fn a_driver_that_is_denied_everything_says_so_asks_once_a_minute_and_calls_nothing_lost() {
    let (aws, site) = (account(), Site::for_aws());
    let (id, ip) = aws.allocate();
    let address = site.adopt(&id, &ip, "keep");
    refuse(&aws, "", 403, "UnauthorizedOperation");
    let _driver = site.drive_aws(&aws, "");
    site.claim("web", "drop");
    site.until_reason(IPAddressClass, "drop", "ProviderDenied");
    let said = text(&site.until_reason(IPAddressClaim, "web", "ProviderDenied")["message"]);
    assert!(
        said.contains("ec2:DescribeAddresses") && !said.contains("arn:"),
        "{said}"
    );
    assert_one_call_in(
        MINUTE,
        || aws.calls("claim-uid"),
        "",
        || touch(&site, IPAddressClaim, "web"),
    );
    let mut surveys = aws.calls("");
    surveys.retain(|call| !call.form.contains("claim-uid"));
    assert!(
        gaps(&surveys).iter().all(|gap| *gap >= MINUTE),
        "{surveys:?}"
    );
    assert_eq!(site.phase(IPAddress, &address), "Available");
}

#[test]
fn a_denied_release_keeps_the_address_is_counted_and_costs_one_call_an_interval() {
    let (aws, site) = (account(), Site::for_aws());
    refuse(&aws, "ReleaseAddress", 403, "UnauthorizedOperation");
    let driver = site.drive_aws(&aws, HALF.0);
    let (address, id) = site.obtain("web", "drop");
    let before = but_surveys(&aws).len();
    site.delete(IPAddressClaim, "web");
    assert_eq!(
        site.until_reason(IPAddress, &address, "ProviderDenied")["type"],
        "ReleaseFailed"
    );
    let calls = || but_surveys(&aws).split_off(before);
    assert_one_call_in(HALF.1, calls, "ReleaseAddress", || {
        touch(&site, IPAddress, &address)
    });
    driver.until_metric("release_failures_total 2");
    driver.until_metric("unreleased{class=\"drop\"} 1");
    assert_eq!(aws.ids(), [id]);
    drop(driver);
    aws.plan(|_| None);
    let _driver = site.drive_aws(&aws, "");
    site.until_gone(&address);
    assert!(aws.ids().is_empty());
}

#[test]
fn a_refused_attachment_costs_one_call_an_interval_whichever_interfaces_the_tenant_names() {
    let (aws, site) = (account(), Site::for_aws());
    refuse(&aws, "=AssociateAddress", 403, "UnauthorizedOperation");
    let interval = Duration::from_secs(5);
    let _driver = site.drive_aws(&aws, "--check-interval 5s");
    site.obtain("web", "keep");
    let name = |interface: &str| site.annotate(Service, "vm", &json!({INTERFACE: interface}));
    let (before, start) = (but_surveys(&aws).len(), Instant::now());
    let calls = || but_surveys(&aws).split_off(before);
    site.workload("vm", "web", "eni-0");
    assert_one_call_in(interval, calls, "DescribeNetworkInterfaces", || {
        name(&format!("eni-{}", start.elapsed().as_millis()));
    });
    let own = aws.interface("one/default");
    assert_one_call_in(
        interval,
        || aws.calls(&own),
        "=AssociateAddress",
        || name(&own),
    );
}

#[test]
fn a_release_of_what_is_not_found_has_succeeded() {
    let (aws, site) = (account(), Site::for_aws());
    let driver = site.drive_aws(&aws, QUICK);
    let (address, id) = site.obtain("web", "drop");
    aws.act(&format!("ReleaseAddress&AllocationId={id}"));
    site.until_phase(IPAddressClaim, "web", "Lost");
    site.give_up("web", &address);
    assert_eq!(aws.calls("ReleaseAddress").len(), 1);
    driver.until_metric("release_failures_total 0");
}

#[test]
fn an_address_that_is_not_shown_for_30_seconds_is_neither_lost_nor_forgotten() {
    let (aws, site) = (account(), Site::for_aws());
    aws.lag(LAG);
    let flags = "--check-interval 2s --sweep-grace 1h";
    let driver = site.drive_aws(&aws, flags);
    let [(address, id), (brief, _)] = ["web", "brief"].map(|claim| site.obtain(claim, "drop"));
    drop(driver);
    let _driver = site.drive_aws(&aws, flags);
    site.delete(IPAddressClaim, "brief");
    until("the one that was deleted is gone", || {
        assert_ne!(site.phase(IPAddress, &address), "Lost");
        site.get(IPAddress, &brief).is_null()
    });
    assert_eq!(aws.ids(), [id]);
}

#[test]
fn after_a_lost_answer_and_a_restart_the_driver_waits_out_the_delay_and_allocates_no_more() {
    let (aws, site) = (account(), Site::for_aws());
    aws.lag(LAG);
    aws.plan(|call| (call.action == "AllocateAddress").then(|| Fault::Lose(Box::new(|| ()))));
    let driver = site.drive_aws(&aws, "");
    site.claim("web", "drop");
    site.until_reason(IPAddressClaim, "web", "ProviderUnavailable");
    drop(driver);
    let _driver = site.drive_aws(&aws, &format!("--endpoint-url {}/second", aws.url));
    let (_, id) = site.bound("web");
    assert_eq!(aws.ids(), [id]);
    assert_eq!(aws.calls("AllocateAddress").len(), 1);
    let mut look_ups = aws.calls("Filter");
    look_ups.retain(|call| call.path == "/second");
    assert!(look_ups.len() <= 3, "{look_ups:?}");
}

#[test]
fn a_reservation_that_disappears_is_lost_is_not_replaced_and_is_bound_when_it_is_back() {
    let (aws, site) = (account(), Site::for_aws());
    let driver = site.drive_aws(&aws, QUICK);
    let (address, id) = site.obtain("web", "drop");
    // moto never gives an id out again, so the proxy plays the release.
    aws.hide(&id, 60 * MINUTE);
    site.until_phase(IPAddressClaim, "web", "Lost");
    let_sweeps_pass(&aws);
    drop(driver);

    let driver = site.drive_aws(&aws, &format!("--endpoint-url {}/slow", aws.url));
    driver.until_metric("missing{class=\"drop\"} 1");
    assert_eq!(site.phase(IPAddress, &address), "Lost");
    aws.hide(&id, Duration::ZERO);
    assert_eq!(site.bound("web"), (address, id));
    assert_eq!(aws.calls("AllocateAddress").len(), 1);
    // The pass over the address may come before the first survey, and look it up by itself.
    let slow = || -> (Vec<_>, Vec<_>) {
        let calls = aws
            .calls("")
            .into_iter()
            .filter(|call| call.path == "/slow");
        calls.partition(|call| call.form.contains("Filter"))
    };
    until("it has surveyed twice", || slow().1.len() >= 2);
    let (look_ups, surveys) = slow();
    assert!(
        look_ups.len() <= 1 && gaps(&surveys)[0] >= MINUTE,
        "{look_ups:?} {surveys:?}"
    );
}

#[test]
fn an_allocation_that_comes_after_another_replica_has_taken_over_is_swept_and_never_recorded() {
    let (aws, site) = (account(), Site::for_aws());
    let is_late = |call: &Call| call.action == "AllocateAddress" && call.path == "/late";
    aws.plan(move |call| is_late(call).then_some(Fault::Delay(Duration::from_secs(10))));
    // Never shown in time, so that the other replica must allocate, too.
    aws.lag(60 * MINUTE);
    let late = site.drive_aws(&aws, &format!("--endpoint-url {}/late", aws.url));
    site.claim("web", "keep");
    until("it allocates", || aws.calls("").iter().any(is_late));
    late.process.freeze();
    let other = site.drive_aws(&aws, "--provider-delay 1s --check-interval 1h");
    let (_, id) = site.bound("web");
    until("both are made", || aws.ids().len() == 2);
    drop(other);
    aws.ids().iter().for_each(|id| aws.hide(id, Duration::ZERO));
    late.process.thaw();
    // It counts the address once a pass has looked at it, which comes after the one that was frozen.
    late.until_metric("reserved{class=\"keep\"} 1");
    let _sweeper = site.drive_aws(&aws, QUICK);
    until("one is swept", || aws.ids() == [id.as_str()]);
    assert!(
        !late.said().contains("an address is handed out"),
        "{}",
        late.said()
    );
}
