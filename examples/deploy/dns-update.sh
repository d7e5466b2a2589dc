#!/bin/sh
# Sends a name server what has changed in `ipledger export dns`, as signed dynamic updates (RFC 2136). Run it from a timer:
#
#     dns-update.sh SERVER KEY_FILE STATE_FILE --zone DOMAIN [other options of `ipledger export dns`]
#
# STATE_FILE remembers the records that were sent, so that no others are ever deleted. Each zone needs its own.
set -eu
[ $# -ge 5 ] || { echo "usage: $0 SERVER KEY_FILE STATE_FILE --zone DOMAIN" >&2; exit 2; }
server=$1 key=$2 state=$3
shift 3
export LC_ALL=C
exec 9>"$state.lock"
flock 9

ipledger export dns "$@" >"$state.new"
if [ ! -s "$state.new" ] && grep -qs . "$state" "$state.unsure" && [ "${DELETE_ALL:-}" != yes ]; then
    echo "$0: the export is empty; check the namespace, or set DELETE_ALL=yes if the last claim is gone" >&2
    exit 1
fi
touch "$state" "$state.unsure"
# After an update that failed half-way, any of its records may or may not be in the zone.
comm -3 "$state" "$state.new" | tr -d '\t' | sort -u -o "$state.unsure" - "$state.unsure"
{
    echo "server $server"
    comm -23 "$state.unsure" "$state.new" | sed 's/^/update delete /'
    comm -12 "$state.unsure" "$state.new" | sed 's/^/update add /'
    # One message holds at most 64 KiB.
} | awk '{ print } NR % 100 == 0 { print "send" } END { if (NR > 1 && NR % 100) print "send" }' | nsupdate -k "$key"
mv "$state.new" "$state"
rm "$state.unsure"
