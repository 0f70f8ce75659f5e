#!/usr/bin/env bash
# Writes a fixture with the service's settings: generate.sh BINARY OUT.tar.gz. Needs curl, jq, fallocate and GNU tar.
#
# The archive holds data/, a drill. It remembers registration=closed, and its node states token-life=3h.
# Two messages wait for bob, the second with a ttl of one day.
set -euo pipefail
rookery=$(realpath "$1") out=$(realpath "$2") address=127.0.0.1:${PORT:-18431} work=$(mktemp -d) pid=
trap 'kill -9 $pid 2>/dev/null || true; rm -rf "$work"' EXIT
cd "$work"

start() { # FLAG...
  "$rookery" serve --listen "$address" --admin ./admin.sock --shards 1 --loops 1 "$@" >>log 2>&1 &
  pid=$!
  "$rookery" ctl --admin ./admin.sock status --check --wait 1m
}
stop() { kill "$pid" && wait "$pid"; }
post() { curl -sS --fail-with-body "http://$address/v1$1" -H 'Content-Type: application/json' -H "Authorization: Bearer ${token:-}" -d "$2"; }

start --data old
for user in bob alice; do
  token='' post /users "{\"user\":\"$user\",\"password\":\"correct horse\"}"
  token=$(token='' post /devices "{\"user\":\"$user\",\"password\":\"correct horse\",\"deviceName\":\"phone\"}" | jq -r .token)
done
post /messages '{"id":"01935b3e-6f2c-7a4e-9d1b-000000000001","to":{"user":"bob"},"payload":"d2FpdHM="}'
post /messages '{"id":"01935b3e-6f2c-7a4e-9d1b-000000000002","to":{"user":"bob"},"payload":"ZW5kcw==","ttl":"86400s"}'
stop

start --data old --registration closed
"$rookery" ctl --admin ./admin.sock backup --to backup
stop

"$rookery" restore --from backup --data data --drill
start --data data --token-life 3h
stop

rm -f data/LOCK data/store*/LOCK
find data -type f -size +1k -exec fallocate --dig-holes {} \;
tar --sparse --sort=name --owner=0 --group=0 --numeric-owner -cf - data | gzip -9n >"$out"
