"""Writes one invented site as each tool exports it. Each function takes the hosts and a folder, and returns its files."""
import collections
import csv
import json

import openpyxl
import xlwt

Host = collections.namedtuple("Host", "number ip network name is_reserved")


def site(rows):
    """Networks of 250 addresses. Of ten addresses, eight are hosts that get claims, one is reserved and one has no name."""
    net = lambda n: f"10.{n // 250 // 256}.{n // 250 % 256}"
    return [Host(n, f"{net(n)}.{n % 250 + 1}", f"{net(n)}.0/24", f"host{n}" * (n % 10 != 0), n % 10 == 1) for n in range(rows)]


def networks(hosts):
    found = collections.defaultdict(list)
    for host in hosts:
        found[host.network].append(host)
    return found


def table(path, rows, encoding="utf-8", **dialect):
    with open(path, "w", newline="", encoding=encoding) as file:
        csv.writer(file, **dialect).writerows(rows)
    return path


def xls(path, sheets):
    book = xlwt.Workbook()
    for name, rows in sheets.items():
        sheet = book.add_sheet(name)
        for y, row in enumerate(rows):
            for x, cell in enumerate(row):
                sheet.write(y, x, cell)
    book.save(path)
    return path


def text(path, content):
    path.write_text(content)
    return path


def sheet_rows(hosts):
    rows = [[h.ip, "255.255.255.0", h.name.upper(), "Reserved" * h.is_reserved, "Büro; rack 4"] for h in hosts]
    return [["Our addresses"], [], ["IP Address", "Subnet Mask", "Host name", "Status", "Notes"], *rows]


def csv_from_excel(hosts, folder):
    return [table(folder / "list.csv", sheet_rows(hosts), "utf-8-sig", delimiter=";")]


def csv_workbook(hosts, folder):
    book = openpyxl.Workbook()
    for row in sheet_rows(hosts):
        book.active.append(row)
    book.create_sheet("Scratch")["A1"] = book["Scratch"]["XFD1048576"] = "stray"
    book.save(folder / "list.xlsx")
    return [folder / "list.xlsx"]


def netbox_all_data(hosts, folder):
    prefixes = ["Prefix,Status,Children,VRF,Utilization,Tenant,Site,VLAN,Role,Description,ID,Pool,Marked Utilized".split(",")]
    for number, (prefix, status) in enumerate([("10.0.0.0/8", "Container"), *((n, "Active") for n in networks(hosts))]):
        prefixes.append([prefix, status, 0, "Global", "98.4%", "", "Berlin", "", "", "servers", number, False, False])
    addresses = ["IP Address,VRF,Status,Role,Tenant,Assigned,DNS name,Description,ID,NAT (Inside),Comments,Interface,Parent".split(",")]
    for h in hosts:
        names = (h.name, "") if h.number % 2 else ("", h.name)
        status = "Reserved" if h.is_reserved else "Active"
        addresses.append([f"{h.ip}/24", "Global", status, "", "ACME", True, names[0], "rack 4", h.number, "", "two\nlines", "eth0", names[1]])
    return [table(folder / "netbox_IP addresses.csv", addresses), table(folder / "netbox_prefixes.csv", prefixes)]


def netbox_api(hosts, folder):
    def item(h):
        status = "reserved" if h.is_reserved else "active"
        interface = {"id": 1, "name": "eth0", "device": {"id": h.number, "name": h.name}} if h.name else None
        return {"id": h.number, "family": {"value": 4, "label": "IPv4"}, "address": f"{h.ip}/24", "vrf": None, "role": None,
                "status": {"value": status, "label": status.title()}, "assigned_object": interface, "dns_name": "", "tags": []}

    page = lambda start: json.dumps({"count": len(hosts), "results": [item(h) for h in hosts[start:start + 50]]})
    return [text(folder / f"page-{start}.json", page(start)) for start in range(0, len(hosts), 50)]


def phpipam_dump(hosts, folder):
    header = "ip address,ip state,description,hostname,mac,owner,device,port,note".split(",")
    rows = [["10.0.0.0/8 - everything"], header, ["No hosts"], []]
    for network, members in networks(hosts).items():
        rows += [[f"{network} - servers (vlan: 20 - lab)"], header]
        rows += [[h.ip, "Reserved" * h.is_reserved, "rack 4", h.name, "02:00:00:00:00:01", "ops", "switch1", 7, ""] for h in members]
        rows += [[]]
    return [xls(folder / "phpipam_IP_address_export.xls", {"Customers": rows, "IPv6": []})]


def phpipam_data_sets(hosts, folder):
    addresses = ["Section,IP Address,Hostname,Description,VRF,Subnet,Device,Tag,Gateway".split(",")]
    addresses += [["Lab", h.ip, h.name, "", "default", h.network, "switch1", "Reserved" * h.is_reserved, "No"] for h in hosts]
    subnets = [["Section", "Subnet", "Description", "VRF", "Master Subnet"], ["Lab", "Site 1 (folder)", "Site 1", "", "/"]]
    subnets += [["Lab", network, "servers", "", "Site 1 [folder]"] for network in networks(hosts)]
    sections = [["Name", "Description", "Parent"], ["Lab", "", "/"]]
    return [xls(folder / "addresses.xls", {"IP Addresses": addresses, "Sections": sections}), xls(folder / "subnets.xls", {"Subnets": subnets})]


def phpipam_api(hosts, folder):
    subnets = [{"subnet": network[:-3], "mask": "24", "vrfId": None, "isFolder": "0"} for network in networks(hosts)]
    addresses = [{"ip": h.ip, "hostname": h.name or None, "tag": "3" if h.is_reserved else "2"} for h in hosts]
    lists = {"subnets": [*subnets, {"subnet": "0.0.0.0", "mask": "", "isFolder": "1"}], "addresses": addresses}
    return [text(folder / f"{name}.json", json.dumps({"code": 200, "success": True, "data": data})) for name, data in lists.items()]


POOL = """- apiVersion: metallb.io/v1beta1
  kind: IPAddressPool
  metadata:
    name: pool-{}
    namespace: metallb-system
  spec:
    addresses:
    - {}
    autoAssign: true
    avoidBuggyIPs: true
"""
SERVICE = """- apiVersion: v1
  kind: Service
  metadata:
    name: {0.name}
    namespace: default
  spec:
    loadBalancerIP: {0.ip}
    ports:
    - port: 443
      protocol: TCP
    type: LoadBalancer
  status:
    loadBalancer:{1}
"""


def metallb_kubectl(hosts, folder):
    pools = [POOL.format(*pool) for pool in enumerate(networks(hosts))]
    services = [SERVICE.format(h, " {}" if h.is_reserved else f"\n      ingress:\n      - ip: {h.ip}") for h in hosts]
    return [text(folder / "metallb.yaml", "".join(["apiVersion: v1\nitems:\n", *pools, *services, "kind: List\n"]))]


def with_merged_cells(folder):
    """Three addresses that begin in column B. One note is merged over the first two."""
    new, old = openpyxl.Workbook(), xlwt.Workbook()
    sheet = old.add_sheet("Plan", cell_overwrite_ok=True)
    for y, row in enumerate([["IP", "Note"], ["10.0.0.1/24", "storage"], ["10.0.0.2/24"], ["10.0.0.3/24"]]):
        new.active.append([None, *row])
        for x, cell in enumerate(row, 1):
            sheet.write(y, x, cell)
    new.active.merge_cells("C2:C3")
    sheet.write_merge(1, 2, 2, 2, "storage")
    new.save(folder / "merged.xlsx")
    old.save(folder / "merged.xls")
    return folder / "merged.xlsx", folder / "merged.xls"


# The name of each begins with the source that reads it.
MAIN = [csv_from_excel, netbox_all_data, phpipam_dump, metallb_kubectl]
OTHERS = [csv_workbook, netbox_api, phpipam_data_sets, phpipam_api]
