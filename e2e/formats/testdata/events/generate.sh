#!/usr/bin/env bash
# Writes a fixture with waiting webhook events: generate.sh BINARY OUT.tar.gz. Needs curl, fallocate and GNU tar.
#
# The archive holds data/. Alice has sent Bob a message and deleted it. Both events wait, and so does the erasure of the first.
set -euo pipefail
rookery=$(realpath "$1") out=$(realpath "$2") address=127.0.0.1:${PORT:-18431} work=$(mktemp -d) pid=
trap 'kill -9 $pid 2>/dev/null || true; rm -rf "$work"' EXIT
cd "$work"
id=01935b3e-6f2c-7a4e-9d1b-00000000000

echo "whsec_$(head -c 32 /dev/urandom | base64)" >secret
"$rookery" serve --data data --listen "$address" --admin ./admin.sock --shards 1 --loops 1 --time-to-live 36500d \
	--webhook-url "http://$address/no-receiver" --webhook-secret-file secret --webhook-events message.accepted >log 2>&1 &
pid=$!
ctl() { "$rookery" ctl --admin ./admin.sock "$@"; }
ctl status --check --wait 1m
key=$(ctl api-key create)
call() { curl -sS --fail-with-body -X "$1" "http://$address/v1/server$2" -H 'Content-Type: application/json' -H "Authorization: Bearer $key" -d "$3"; }

call PUT '/users/{alice,bob}' '{}'
call POST /messages "{\"id\":\"${id}1\",\"from\":\"alice\",\"to\":{\"user\":\"bob\"},\"payload\":\"aGk=\"}"
call POST /messages "{\"id\":\"${id}2\",\"from\":\"alice\",\"to\":{\"user\":\"bob\"},\"kind\":\"CONTROL\",\"replyTo\":\"${id}1\",\"payload\":\"$(printf '{"delete":{}}' | base64)\"}"
ctl setting set webhook-url '' --yes
kill "$pid" && wait "$pid"

rm -f data/LOCK data/store*/LOCK
find data -type f -size +1k -exec fallocate --dig-holes {} \;
tar --sparse --sort=name --owner=0 --group=0 --numeric-owner -cf - data | gzip -9n >"$out"
