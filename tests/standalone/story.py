"""The life of one ledger, step by step as the guides tell it. Each step builds on those before it."""
import contextlib
import json
import re
import shlex
import subprocess
import sys
import time
import traceback
from pathlib import Path

from hosts import ADDRESSES, HERE, Site, sh, until

ROOT = HERE.parent.parent
SERVERS = ["h1", "h2", "h3"]
LEASE = 8
AS_OWNER = "ipledger --kubeconfig /var/lib/ipledger/access/kubeconfig"
STEPS = []
step = STEPS.append
# The addresses of each claim that is to keep them until the end.
expected = {}


def blocks():
    """The blocks of commands of both pages, by the heading above them."""
    found = {}
    for page in ("standalone", "automation"):
        for section in re.split(r"^##+ ", (ROOT / f"docs/{page}.md").read_text(), flags=re.M):
            fenced = re.findall(r"^```(\w*)\n(.*?)^```", section, flags=re.M | re.S)
            if scripts := [script for kind, script in fenced if kind != "text"]:
                found[section.splitlines()[0]] = scripts
    return found


BLOCKS = blocks()
not_run = set(BLOCKS)


def follow(heading, *instead):
    """Runs a section on the hosts that it names, or on others where the page refers back to it."""
    if not instead:
        not_run.discard(heading)
    hosts = lambda script: instead or re.match(r"# on (.*)", script)[1].split(", ")
    return "\n".join(on(host, script) for script in BLOCKS[heading] for host in hosts(script))


def same(found, wanted):
    assert found == wanted, f"found  {found}\nwanted {wanted}"


def holdings(host="ops"):
    claims = json.loads(on(host, f"{'ipledger' if host == 'ops' else AS_OWNER} get claims -o json"))["items"]
    living = (claim for claim in claims if "deletionTimestamp" not in claim["metadata"])
    return {c["metadata"]["name"]: [a["address"] for a in c.get("status", {}).get("addresses", [])] for c in living}


def nobody_is_renumbered(host="ops"):
    same(holdings(host), expected)
    addresses = sum(expected.values(), [])
    same(sorted(addresses), sorted(set(addresses)))


def claim(name):
    expected[name] = [on("ops", f"ipledger claim {name} --class office --wait")]


def empty_host(name, *sections):
    site.boot(name)
    for section in sections:
        follow(section, name)


@contextlib.contextmanager
def under_load(name):
    load = subprocess.Popen([*site.enter("ops"), "python3", "load.py", name], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    same(load.stdout.readline(), "running\n")
    yield
    seen = json.loads(load.communicate()[0])
    requests, bindings = seen["requests"], seen["bindings"]
    print(f"   {len(requests)} requests, failing for at most {max(requests):.1f} s;",
          f"{len(bindings)} claims, the longest {max(bindings):.1f} s until bound")
    assert max(requests) < LEASE, "a request failed for longer than the lease"
    assert max(bindings) < 5 * LEASE, "no other server took over in time"
    expected.update(seen["held"])
    nobody_is_renumbered()


def prometheus(query):
    answer = on("ops", f"curl -sf localhost:9090/api/v1/query --data-urlencode query={shlex.quote(query)}", check=False)
    return json.loads(answer)["data"]["result"] if answer else []


@step
def the_package_installs_on_an_empty_host_and_starts_nothing():
    empty_host("ops")
    empty_host("h1")
    follow("Install")
    same(on("h1", "systemctl is-active ipledger", check=False), "inactive")
    assert "--blank-is-free" in on("h1", "man ipledger-import-csv")
    complete = "COMP_WORDS=(ipledger import ne) COMP_CWORD=2; _ipledger ipledger ne import; echo ${COMPREPLY[@]}"
    same(on("h1", f". /usr/share/bash-completion/completions/ipledger; {complete}"), "netbox")
    on("h1", "zsh -n /usr/share/zsh/vendor-completions/_ipledger")


@step
def the_static_program_loads_no_module_of_the_host_to_look_up_a_user_or_a_name():
    on("h1", "grep -q '^passwd:.* systemd' /etc/nsswitch.conf; grep -q '^hosts:.* myhostname' /etc/nsswitch.conf")
    # Without HOME, the kubeconfig is looked for in the home folder of a user whom /etc/passwd does not have.
    stranger = "setpriv --reuid=61234 --regid=61234 --clear-groups env -i /usr/bin/ipledger"
    assert "failed to find the path of kubeconfig" in on("h1", f"{stranger} controller 2>&1", check=False)
    # Only myhostname knows this name.
    assert "failed to lookup address" in on("h1", f"{stranger} get claims --server https://only.localhost:7440 2>&1", check=False)


@step
def the_units_pass_verify_and_are_rated_below_two():
    same(on("h1", "systemd-analyze verify /lib/systemd/system/ipledger* 2>&1"), "")
    for unit in ("ipledger", "ipledger-backup", "ipledger-etcd"):
        print("  ", on("h1", f"systemd-analyze security --offline=true --threshold=19 /lib/systemd/system/{unit}.service | tail -1"))


@step
def one_server_runs_in_its_sandbox_and_takes_a_spreadsheet():
    follow("Start")
    same(on("h1", "curl -sS --cacert /var/lib/ipledger/access/ca.crt https://ledger.example.org:7440/readyz"), "ok")
    pid = on("h1", "systemctl show --value -p MainPID ipledger")
    same(on("h1", f"stat -c %U /proc/{pid}; grep -w Seccomp /proc/{pid}/status"), "ipledger\nSeccomp:\t2")
    assert "Read-only" in on("h1", f"touch /proc/{pid}/root/var/backups/ipledger/x 2>&1", check=False)
    follow("Sign in")
    follow("Bring your addresses")
    on("ops", "ipledger wait claim web db")
    expected.update(web=["10.20.0.2", "2001:db8:20::2"], db=["10.20.0.4"], first=["10.20.0.5"])
    nobody_is_renumbered()


@step
def deploy_scripts_put_their_addresses_on_the_interface_and_can_be_repeated():
    follow("A user for machines")
    for _ in range(2):
        same(follow("Take an address"), "10.20.0.6\n10.20.0.7")
    assert "exists in class office" in on("ops", "! /usr/share/ipledger/examples/address.py up db dmz eth0 24 2>&1")
    on("h1", "ip route add 10.20.0.0/24 dev eth0; ping -c1 10.20.0.6; ping -c1 10.20.0.7")


@step
def bind_takes_the_zone_records_and_the_dynamic_updates():
    follow("Zone records")
    on("ops", r"""printf '$TTL 60\n@ SOA ops. root. 1 60 60 60 60\n@ NS ops.\nown A 192.0.2.1\n' >head
        named-checkzone -D lab.example.org <(cat head forward.records) | grep 'web.lab.*AAAA.*2001:db8:20::2'
        named-checkzone -D 0.20.10.in-addr.arpa <(cat head reverse.records) | grep '^6.0.20.*PTR.*shop.lab'
        install -o bind head /var/lib/bind/lab; tsig-keygen ipledger >/etc/bind/ipledger.key
        echo 'include "/etc/bind/ipledger.key"; options { directory "/var/cache/bind"; recursion no; dnssec-validation no; };
            zone "lab.example.org" { type primary; file "/var/lib/bind/lab"; allow-update { key ipledger; }; };' >/etc/bind/named.conf
        systemctl start named""")
    until("the zone is served", lambda: dig("own") == "192.0.2.1")
    for _ in range(2):
        follow("Dynamic updates")
    same(dig("shop"), "10.20.0.6")


def dig(name):
    return on("ops", f"dig +short @127.0.0.1 {name}.lab.example.org", check=False)


@step
def what_is_given_back_leaves_interface_ledger_and_dns():
    for _ in range(2):
        follow("Give it back")
    assert "10.20.0." not in on("ops", "ip address")
    nobody_is_renumbered()
    follow("Dynamic updates")
    same([dig(name) for name in ("shop", "db", "own")], ["", "10.20.0.4", "192.0.2.1"])
    for delete_all, left in (("no", "10.20.0.4"), ("yes", "")):
        on("ops", f"export DELETE_ALL={delete_all}\n{BLOCKS['Dynamic updates'][0].rstrip()} -n empty", check=False)
        same([dig("db"), dig("own")], [left, "192.0.2.1"])


@step
def ansible_claims_once_and_gives_back():
    first, second = follow("Ansible"), follow("Ansible")
    has = f"app1 has {holdings()['app1'][0]}"
    assert has in first and "changed=1" in first and has in second and "changed=0" in second, first + second
    on("ops", BLOCKS["Ansible"][0].rstrip() + " -e claim_state=absent")
    nobody_is_renumbered()


@step
def the_timer_makes_backups_and_old_ones_go():
    on("h1", """echo IPLEDGER_BACKUPS=2 >>/etc/default/ipledger; touch /var/backups/ipledger/ipledger-200{1,2}Z.tar.gz
        systemctl is-enabled ipledger-backup.timer; mkdir /run/systemd/system/ipledger-backup.timer.d; cd $_
        printf '[Timer]\nOnCalendar=\nOnActiveSec=0\nAccuracySec=1ms\nRandomizedDelaySec=0\n' >now.conf
        systemctl daemon-reload; systemctl restart ipledger-backup.timer""")
    kept = lambda: on("h1", "ls /var/backups/ipledger").split()
    until("the oldest backup is gone", lambda: "ipledger-2001Z.tar.gz" not in kept())
    same(len(kept()), len(["latest", "new", "older"]))


@step
def a_single_server_is_restored_on_another_host_with_its_users():
    follow("Back up")
    empty_host("spare", "Install")
    follow("Restore one server")
    # What a drill has left must not stand in for the real restore.
    claim("after-drill")
    follow("Back up")
    follow("Restore one server")
    site.point_name_to("spare")
    nobody_is_renumbered()
    site.destroy("spare")


@step
def going_back_starts_a_server_that_an_upgrade_has_left_failed():
    on("h1", """echo IPLEDGER_OPTIONS=--gone >>/etc/default/ipledger
        if dpkg -i ipledger_*-2_*.deb; then exit 1; fi; sed -i '$d' /etc/default/ipledger""")
    follow("Go back", "h1")
    nobody_is_renumbered("h1")


@step
def the_ledger_moves_to_three_servers_behind_one_name():
    for host in ("h2", "h3"):
        empty_host(host, "Install")
    for section in ("Install etcd", "Make certificates", "Move the ledger"):
        follow(section)
    site.point_name_to(*SERVERS)
    follow("Sign in")
    claim("on-etcd")
    for host in SERVERS:
        nobody_is_renumbered(host)
    ask = "curl -sf --cacert /etc/ipledger/etcd-ca.crt https://h2:2379/version"
    on("h1", f"{ask} --cert /etc/ipledger/etcd.crt --key /etc/ipledger/etcd.key; ! {ask}")
    on("ops", "ipledger user create load --role editor --in default -o load.kubeconfig")
    follow("Watch")


@step
def a_command_goes_on_to_the_next_server_when_the_first_one_hangs():
    first = on("ops", "getent ahosts ledger.example.org").split()[0]
    [host] = [host for host in SERVERS if ADDRESSES[host] == first]
    on(host, "systemctl kill -s STOP ipledger")
    nobody_is_renumbered()
    on(host, "systemctl kill -s CONT ipledger; systemctl restart ipledger")


@step
def servers_are_upgraded_and_taken_back_under_load():
    pids = lambda: {(host, on(host, "systemctl show --value -p MainPID ipledger")) for host in SERVERS}
    with under_load("upgrade"):
        for section, revision in (("Upgrade", "-2"), ("Go back", "-1")):
            before = pids()
            follow(section)
            same(pids() & before, set())
            assert all(on(host, "dpkg-query -W ipledger").endswith(revision) for host in SERVERS)


@step
def certificates_are_renewed_under_load_and_wrong_ones_are_refused():
    shown = lambda: on("ops", "openssl s_client -connect h2:2379 2>&1 | openssl x509 -noout -serial", check=False)
    before = shown()
    with under_load("renew"):
        follow("Renew")
    on("ops", "ipledger-etcd certify other h2")
    for file, words in (("other/h2.tar", "another authority"), ("etcd-authority/h1.tar", "not valid for h2")):
        assert words in on("ops", f"! ssh h2 ipledger-etcd install - <{file} 2>&1")
    assert before != shown() == on("ops", "tar -xOf etcd-authority/h2.tar etcd.crt | openssl x509 -noout -serial")


@step
def every_panel_and_alert_finds_its_series_in_a_real_prometheus():
    # The collector has numbers only for nodes with blocks.
    on("h1", f"{AS_OWNER} apply -f - <<EOF\n{(ROOT / 'examples/blocks.yaml').read_text()}\nEOF\n{AS_OWNER} ipam assign web --node n1")
    panels = json.loads((ROOT / "deploy/monitoring/dashboard.json").read_text())["panels"]
    queries = [target["expr"].replace("$__rate_interval", "5m") for panel in panels for target in panel["targets"]]
    for rule in re.findall(r"expr: (.*)", (ROOT / "deploy/monitoring/alerts.yaml").read_text()):
        selectors = re.findall(r"\b(?:ipledger_\w+|ipam_\w+|node_\w+|up\b)(?:{.*?})?", rule)
        assert selectors, rule
        queries += selectors
    for query in [*queries, "sum(ipledger_ready) == 3", "absent(ALERTS)"]:
        until(f"Prometheus has {query}", lambda: prometheus(query))
    on("ops", "promtool test rules alerts.yaml")


@step
def the_host_that_leads_both_ledger_and_etcd_is_lost_under_load_and_replaced():
    member = on("h1", "ipledger-etcd ctl member list | grep ' h1,' | cut -d, -f1")
    for host in ("h2", "h3"):
        # Only the member that leads can hand over.
        on(host, f"ipledger-etcd ctl move-leader {member} || true; systemctl stop ipledger")
    until("h1 leads", lambda: on("h1", "ipledger-etcd ctl get --print-value-only /ipledger/leader").startswith("h1"))
    for host in ("h2", "h3"):
        on(host, "systemctl start ipledger")
    with under_load("loss"):
        site.destroy("h1")
        until("the alert is raised", lambda: prometheus('ALERTS{alertname="IpledgerServerDown",instance="h1:7440"}'))
        until("another server leads", lambda: prometheus('ipledger_leader{instance!="h1:7440"} == 1'))
        claim("without-h1")
        empty_host("h1", "Install", "Install etcd")
        follow("Replace a lost host")
    nobody_is_renumbered("h1")


@step
def a_host_comes_back_from_a_power_cut_by_itself():
    site.cut_power("h3")
    site.boot("h3")
    until("its server is ready", lambda: on("h3", "systemctl is-active ipledger", check=False) == "active")
    on("h3", "ipledger-etcd wait")
    nobody_is_renumbered("h3")


@step
def the_ledger_is_restored_on_another_host_after_all_three_are_lost():
    follow("Back up")
    empty_host("spare", "Install", "Install etcd")
    follow("Restore after losing the majority")
    claim("after-second-drill")
    follow("Back up")
    for host in SERVERS:
        site.destroy(host)
    follow("Restore after losing the majority")
    site.point_name_to("spare")
    claim("after-restore")
    nobody_is_renumbered()


@step
def purging_the_package_stops_the_services_and_keeps_the_ledger():
    follow("Remove")
    same(on("spare", "systemctl is-active ipledger ipledger-etcd", check=False), "inactive\ninactive")
    on("spare", "ls /var/lib/ipledger/access/ca.key /var/lib/ipledger-etcd/member")


@step
def every_command_of_the_pages_was_run():
    same(not_run, set())


def main():
    for passed, run in enumerate(STEPS):
        start = time.monotonic()
        try:
            run()
        except Exception:
            for host in site.running:
                print(on(host, "journalctl -q -n 25 -u 'ipledger*' | cut -c-300", check=False))
            traceback.print_exc()
            print(f"FAILED: {run.__name__}\ntest result: FAILED. {passed} passed; 1 failed; 0 ignored")
            return 1
        print(f"ok: {run.__name__} ({time.monotonic() - start:.0f} s)")
    print(f"test result: ok. {len(STEPS)} passed; 0 failed; 0 ignored")


work, debian, cgroup = map(Path, sys.argv[1:])
# The disks are in memory: etcd would lose elections on one that other tests keep busy.
sh(f"mount -t tmpfs tmpfs {work}/site; mkdir {work}/site/common; cp -r {work}/files {work}/site/common/root")
site = Site(work / "site", debian, cgroup)
on = site.on
sys.exit(main())
