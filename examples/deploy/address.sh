#!/bin/sh
# Gives this host an IPv4 address from the ledger, or gives it back. Both can be repeated.
#
#     address.sh up   CLAIM CLASS INTERFACE PREFIX_LENGTH
#     address.sh down CLAIM CLASS INTERFACE PREFIX_LENGTH
#
# It signs in with the file that IPLEDGER_KUBECONFIG names.
set -eu

case ${1:-}:$# in
    up:5 | down:5) claim=$2 class=$3 interface=$4 length=$5 ;;
    *) echo "usage: $0 up|down CLAIM CLASS INTERFACE PREFIX_LENGTH" >&2; exit 2 ;;
esac
ip link show dev "$interface" >/dev/null

if [ "$1" = up ]; then
    address=$(ipledger claim "$claim" --class "$class" --wait)
    ip address replace "$address/$length" dev "$interface"
    echo "$address"
else
    # Exit code 3: there is no such claim, so nothing is left to do.
    found=$(ipledger get claim "$claim" -o json) || { [ $? -eq 3 ]; exit; }
    # First off the interface: once it is released, another host may get it.
    for address in $(printf '%s\n' "$found" | sed -n 's/^ *"address": "\(.*\)".*/\1/p'); do
        ip address flush to "$address"
    done
    ipledger release "$claim"
fi
