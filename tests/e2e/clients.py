"""Follows all claims with the official Python client, and keeps a file with what it believes.

    clients.py KUBECONFIG FILE
"""

import json
import os
import sys
import time

from kubernetes import client, config, dynamic, watch
from urllib3.exceptions import HTTPError

CLAIMS = ("local.sdn.cozystack.io", "v1alpha1", "ipaddressclaims")


def publish(view, path):
    with open(path + ".new", "w") as file:
        json.dump(view, file)
    os.replace(path + ".new", path)


def follow(path):
    """Lists once, and again only if the server says that the history is gone."""
    list_claims = client.CustomObjectsApi().list_cluster_custom_object
    version = None
    while True:
        try:
            if version is None:
                listed = list_claims(*CLAIMS)
                view = {c["metadata"]["name"]: c["metadata"]["resourceVersion"] for c in listed["items"]}
                version = listed["metadata"]["resourceVersion"]
                publish(view, path)
            for event in watch.Watch().stream(list_claims, *CLAIMS, resource_version=version):
                metadata = event["object"]["metadata"]
                view[metadata["name"]] = version = metadata["resourceVersion"]
                if event["type"] == "DELETED":
                    del view[metadata["name"]]
                publish(view, path)
        except client.ApiException as error:
            if error.status == 410:
                print("expired", flush=True)
                version = None
            elif error.status not in (0, 503):
                raise
        except HTTPError:
            time.sleep(0.2)


def main(kubeconfig, path):
    config.load_kube_config(kubeconfig)
    # The dynamic client, which Ansible uses, finds the kind by discovery.
    api = dynamic.DynamicClient(client.ApiClient(), cache_file=path + ".discovery")
    claims = api.resources.get(api_version="/".join(CLAIMS[:2]), kind="IPAddressClaim")
    claim = {"apiVersion": claims.group_version, "kind": claims.kind, "metadata": {"name": "python"}}
    claims.create(body=claim | {"spec": {"className": "theirs"}}, namespace="default")
    # The typed one refuses an answer that lacks a required field.
    core = client.CoreV1Api()
    assert "default" in [namespace.metadata.name for namespace in core.list_namespace().items]
    core.create_namespace(client.V1Namespace(metadata=client.V1ObjectMeta(name="typed")))
    core.get_api_resources()
    client.VersionApi().get_code()
    core.list_service_for_all_namespaces()
    core.list_event_for_all_namespaces()
    follow(path)


main(*sys.argv[1:])
