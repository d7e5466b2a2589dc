#!/usr/bin/env python3
"""Gives this host an IPv4 address from the ledger, or gives it back. Both can be repeated.

It needs only the standard library, and the file of `ipledger user create` that IPLEDGER_KUBECONFIG names.
"""
import argparse
import base64
import http.client
import json
import os
import socket
import ssl
import subprocess
import sys
import time
import urllib.parse

API = "local.sdn.cozystack.io/v1alpha1"
PATIENCE = 60


class Claims:
    """The claims in the namespace of a kubeconfig."""

    def __init__(self, kubeconfig):
        with open(kubeconfig) as file:
            config = json.load(file)
        cluster = config["clusters"][0]["cluster"]
        self.server = urllib.parse.urlsplit(cluster["server"]).netloc
        self.path = f"/apis/{API}/namespaces/{config['contexts'][0]['context']['namespace']}/ipaddressclaims"
        self.headers = {"Authorization": f"Bearer {config['users'][0]['user']['token']}", "Content-Type": "application/json"}
        self.tls = ssl.create_default_context(cadata=base64.b64decode(cluster["certificate-authority-data"]).decode())
        self.tls.verify_flags |= ssl.VERIFY_X509_STRICT
        self.failures = 0

    def send(self, method, path, body):
        connection = http.client.HTTPSConnection(self.server, context=self.tls)
        try:
            # It stays with one address of the name until that fails, so a dead server costs one time-out.
            servers = sorted(found[4][:2] for found in socket.getaddrinfo(connection.host, connection.port, type=socket.SOCK_STREAM))
            plain = socket.create_connection(servers[self.failures % len(servers)], timeout=1)
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            connection.sock = self.tls.wrap_socket(plain, server_hostname=connection.host)
            connection.sock.settimeout(2)
            connection.request(method, self.path + path, body and json.dumps(body), self.headers)
            response = connection.getresponse()
            return response.status, json.load(response)
        except (OSError, http.client.HTTPException) as error:
            return 503, {"message": f"{self.server}: {error}"}
        finally:
            connection.close()

    def ask(self, method, path, body=None, harmless=None):
        """Repeats the request while a server is away. Returns None for the harmless status."""
        deadline = time.monotonic() + PATIENCE
        while True:
            status, answer = self.send(method, path, body)
            if status < 300 or status == harmless:
                return answer if status < 300 else None
            if status not in (429, 503, 504) or time.monotonic() > deadline:
                sys.exit(answer["message"])
            self.failures += 1
            time.sleep(0.2)

    def claim(self, name, of_class):
        """Creates the claim unless it exists, and waits for its address."""
        new = {"apiVersion": API, "kind": "IPAddressClaim", "metadata": {"name": name}, "spec": {"className": of_class}}
        deadline, status = time.monotonic() + PATIENCE, {}
        while time.monotonic() < deadline:
            claim = self.ask("GET", f"/{name}", harmless=404) or self.ask("POST", "", new, harmless=409)
            # The address of a claim that is being deleted is about to go to somebody else.
            if claim and "deletionTimestamp" not in claim["metadata"]:
                if claim["spec"].get("className", of_class) != of_class:
                    sys.exit(f"claim {name} exists in class {claim['spec']['className']}; take another name")
                status = claim.get("status", {})
                if status.get("phase") == "Bound":
                    return status["addresses"][0]["address"]
            time.sleep(0.2)
        sys.exit(f"claim {name} is not bound: " + "; ".join(c["message"] for c in status.get("conditions", [])))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("action", choices=["up", "down"])
    parser.add_argument("claim")
    parser.add_argument("of_class", metavar="class")
    parser.add_argument("interface", choices=[name for _, name in socket.if_nameindex()])
    parser.add_argument("prefix_length", type=int)
    args = parser.parse_args()
    claims = Claims(os.environ.get("IPLEDGER_KUBECONFIG") or sys.exit("set IPLEDGER_KUBECONFIG to the file of your user"))
    if args.action == "up":
        address = claims.claim(args.claim, args.of_class)
        subprocess.run(["ip", "address", "replace", f"{address}/{args.prefix_length}", "dev", args.interface], check=True)
        print(address)
    elif claim := claims.ask("GET", f"/{args.claim}", harmless=404):
        # First off the interface: once it is released, another host may get it.
        for held in claim.get("status", {}).get("addresses", []):
            subprocess.run(["ip", "address", "flush", "to", held["address"]], check=True)
        claims.ask("DELETE", f"/{args.claim}", harmless=404)


if __name__ == "__main__":
    main()
