#!/usr/bin/env bash
# Writes a fixture with a closed group: generate.sh BINARY OUT.tar.gz. Needs curl, jq, fallocate and GNU tar.
#
# The archive holds data/ and apikey. The group has the key order:1, and the members Alice, Bob and Carol, of whom Carol has no device.
# Alice and Bob have written one message each.
set -euo pipefail
rookery=$(realpath "$1") out=$(realpath "$2") address=127.0.0.1:${PORT:-18431} work=$(mktemp -d) pid=
trap 'kill -9 $pid 2>/dev/null || true; rm -rf "$work"' EXIT
cd "$work"

"$rookery" serve --data data --listen "$address" --admin ./admin.sock --shards 2 --loops 1 --time-to-live 36500d --history forever >log 2>&1 &
pid=$!
ctl() { "$rookery" ctl --admin ./admin.sock "$@"; }
ctl status --check --wait 1m
ctl api-key create >apikey
call() { curl -sS --fail-with-body -X "$1" "http://$address/v1/server$2" -H 'Content-Type: application/json' -H "Authorization: Bearer $(cat apikey)" -d "$3"; }
send() { # user number
	call POST /messages "{\"id\":\"01935b3e-6f2c-7a4e-9d1b-00000000000$2\",\"from\":\"$1\",\"to\":{\"group\":\"$group\"},\"payload\":\"$(printf 'by %s' "$1" | base64)\"}"
}

call PUT '/users/{alice,bob,carol}' '{"password":"correct horse"}'
call POST '/users/{alice,bob}/devices' '{}' >/dev/null
group=$(call PUT /group-keys/order:1 '{"owner":"alice","members":["bob","carol"],"name":"Pizza","data":{"order":1}}' | jq -r .group)
send alice 1
send bob 2
call POST "/groups/$group/close" ''
kill "$pid" && wait "$pid"

rm -f data/LOCK data/store*/LOCK
find data -type f -size +1k -exec fallocate --dig-holes {} \;
tar --sparse --sort=name --owner=0 --group=0 --numeric-owner -cf - apikey data | gzip -9n >"$out"
