#!/usr/bin/env bash
# Tells the ledger which addresses are in use on this host: report-live.sh [NODE]
# It looks into every network namespace, so it sees the containers of any runtime. Needs root, iproute2 and util-linux.
set -euo pipefail
node=${1:-$(hostname)}
# Anybody else sees no containers, and their addresses would be released.
[ "$(id -u)" -eq 0 ] || { echo "report-live.sh: run it as root" >&2; exit 1; }

list=$(mktemp)
trap 'rm -f "$list"' EXIT
ip -j address >"$list"
ip -all netns exec ip -j address >>"$list"
processes=$(lsns --type net --noheadings --output PID)
for process in $processes; do
    # It may have ended meanwhile.
    nsenter --target "$process" --net ip -j address >>"$list" 2>/dev/null || true
done
ipledger gc --node "$node" --valid-file "$list"
