# What people do with kubectl. Each line runs on a cluster with our definitions and controllers, on a ledger in SQLite and
# on one in etcd, and says the same there (tests/kubernetes/alike.rs). Before a line that does not stands
# `DIFFERS: why; both say: words`, and it has the same exit code all the same.
kubectl apply -f ledger.yaml
kubectl wait --for=condition=Bound ipaddrclaim/web --timeout=30s
kubectl wait --for=jsonpath='{.status.conditions[0].reason}'=ClassNotFound ipaddrclaim/waits --timeout=30s
kubectl apply -f ledger.yaml
kubectl diff -f ledger.yaml
kubectl diff -f other.yaml | grep '^[+-] '

kubectl get ipaddrclaim
kubectl get ipaddrclaim -o wide
kubectl get ipaddr,ipaddrclass
kubectl get ipaddressclaims.local.sdn.cozystack.io web --show-labels
kubectl get ipaddrclaim -A --sort-by=.metadata.name
kubectl get ipaddrclaim -l app=web -o name
kubectl get ipaddrclaim -l 'app notin (web)' -o name
kubectl get ipaddrclaim --field-selector metadata.name=waits -o name
kubectl get ipaddr --field-selector spec.claimRef.name=web -o name
# DIFFERS: here it says by which fields objects can be selected; both say: spec.nothing
kubectl get ipaddr --field-selector spec.nothing=web
kubectl get ipaddrclaim web -o jsonpath='{.status.addresses[0].address}'
kubectl get ipaddrclaim -o custom-columns=NAME:.metadata.name,IP:.status.addressText
kubectl get ipaddrclaim web -o yaml
kubectl get ipaddr ip-192-0-2-7 -o json
kubectl get ipaddrclaim nobody
kubectl get ipaddrclaim nobody --ignore-not-found
kubectl get ipaddrclaim -n elsewhere
kubectl get ipaddrclaim --watch --request-timeout=2s | head -2
exec 3< <(exec kubectl get ipaddrclaim web --watch -o jsonpath='{.metadata.labels}{"\n"}'); read -r one <&3; kubectl label ipaddrclaim web seen=yes; read -r other <&3; kill $!; echo "$one, then $other"
kubectl get --raw /apis/local.sdn.cozystack.io/v1alpha1/namespaces/default/ipaddressclaims/nobody

kubectl label ipaddrclaim web tier=front
kubectl label ipaddrclaim web tier=back
kubectl label ipaddrclaim web tier=back --overwrite
kubectl label ipaddrclaim web tier-
kubectl annotate ipaddrclaim web example.com/owner=me
kubectl patch ipaddrclaim web --type=merge -p '{"metadata":{"labels":{"a":"b"}}}'
kubectl patch ipaddrclaim web --type=json -p '[{"op":"replace","path":"/metadata/labels/a","value":"c"}]'
# DIFFERS: here it says which step fails, and why; both say: The request is invalid
kubectl patch ipaddrclaim web --type=json -p '[{"op":"test","path":"/metadata/labels/a","value":"x"}]'
# DIFFERS: the same refusal in other words; both say: application/merge-patch+json
kubectl patch ipaddrclaim web --type=strategic -p '{"metadata":{"labels":{"a":"b"}}}'
# DIFFERS: a cluster also says which rules it has not looked at; both say: is invalid:
kubectl patch ipaddrclaim web --type=merge -p '{"spec":{"family":"IPv5"}}'
# DIFFERS: here it says what the field is now; both say: The IPAddressClaim "web" is invalid
kubectl patch ipaddrclaim web --type=merge -p '{"spec":{"className":"other"}}'
KUBE_EDITOR='sed -i s/app:.web/app:\ shop/' kubectl edit ipaddrclaim web
KUBE_EDITOR=true kubectl edit ipaddrclaim web

# DIFFERS: who set a field is noted from the first server-side apply on (decision 29); both say: Apply failed with 1 conflict
kubectl apply --server-side -f other.yaml --field-manager=other
kubectl apply --server-side -f other.yaml --field-manager=other --force-conflicts
kubectl apply -f ledger.yaml --dry-run=server
kubectl create -f ledger.yaml
# DIFFERS: here it says which field was meant; both say: unknown field
kubectl create -f wrong.yaml
kubectl create -f wrong.yaml --validate=ignore --dry-run=server
kubectl replace -f other.yaml
kubectl replace -f wrong.yaml --validate=ignore

# DIFFERS: Kubernetes has texts of its own for apiVersion, kind and metadata; both say: KIND: IPAddressClaim
kubectl explain ipaddrclaim
kubectl explain ipaddrclaim.spec.family
# DIFFERS: only the metadata that means something here is explained; both say: claimRef
kubectl explain ipaddr --recursive
kubectl explain ipaddrclaim.spec.nothing
kubectl api-resources --api-group=local.sdn.cozystack.io
kubectl api-resources --api-group=ipam.local.sdn.cozystack.io -o name
kubectl auth can-i create ipaddrclaim
kubectl auth can-i delete ipaddresses.local.sdn.cozystack.io --all-namespaces
# DIFFERS: a cluster tells an administrator `*.*`; here each resource is named; both say: Non-Resource URLs
kubectl auth can-i --list
kubectl get events.events.k8s.io --field-selector regarding.name=waits -o jsonpath='{.items[0].reason}: {.items[0].note}'
kubectl describe ipaddrclaim waits
kubectl describe ipaddrclass office

kubectl create -f list.json --dry-run=server
kubectl get ipreservation --chunk-size=100 -o name | wc -l
# DIFFERS: a cluster writes a list in a column as JSON; both say: r0999
kubectl get ipreservation --chunk-size=100 | tail -1
kubectl delete --raw /apis/ipam.local.sdn.cozystack.io/v1alpha1/ipreservations >/dev/null
kubectl get ipreservation

kubectl delete ipaddrclaim web --dry-run=server
kubectl delete ipaddrclaim nobody
kubectl delete ipaddrclaim web --timeout=30s
kubectl wait --for=delete ipaddr/ip-192-0-2-7 --timeout=30s
kubectl patch ipaddrclaim waits --type=json -p '[{"op":"add","path":"/metadata/finalizers/-","value":"example.com/hold"}]'
kubectl delete ipaddrclaim waits --wait=false
kubectl get ipaddrclaim waits -o jsonpath='{.metadata.finalizers} {.metadata.deletionTimestamp}'
kubectl patch ipaddrclaim waits --type=json -p '[{"op":"remove","path":"/metadata/finalizers/1"}]'
kubectl wait --for=delete ipaddrclaim/waits --timeout=30s >/dev/null
kubectl apply -f ledger.yaml
kubectl delete ipaddrclaim --all --timeout=30s
kubectl delete ipaddrclass office
kubectl get ipledger -A
