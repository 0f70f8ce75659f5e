#!/usr/bin/env bash
# Writes a fixture with quarantined actors: generate.sh OUT.tar.gz. Needs Go, curl, jq, fallocate and GNU tar.
#
# A restore has skipped alice and bob's group, and she still owes her change of era. The copy of her message
# to bob and its receipt are parked. The archive holds data/, and the group's id in the file group.
set -euo pipefail
out=$(realpath "$1") address=127.0.0.1:${PORT:-18431} work=$(mktemp -d) pid=
trap 'kill -9 $pid 2>/dev/null || true; rm -rf "$work"' EXIT
"$(dirname "$0")/../../../testdata/plant-bugs" "$work/rookery"
cd "$work"
mkdir bugs
export PLANTED_BUGS=$work/bugs

start() { # DATA
  ./rookery serve --data "$1" --listen "$address" --admin "$work/admin.sock" --shards 4 --loops 1 --time-to-live 36500d >>log 2>&1 &
  pid=$!
  curl -sf --retry 60 --retry-delay 1 --retry-all-errors "http://$address/readyz" >/dev/null
}
stop() { kill "$pid" && wait "$pid"; }
post() { curl -sS --fail-with-body "http://$address/v1$2" -H 'Content-Type: application/json' ${1:+-H "Authorization: Bearer $1"} -d "$3"; }
link() { post "" /devices "{\"user\":\"$1\",\"password\":\"correct horse\",\"deviceName\":\"phone\"}" | jq -r .token; }

start old
for user in alice bob; do post "" /users "{\"user\":\"$user\",\"password\":\"correct horse\"}" >/dev/null; done
alice=$(link alice) bob=$(link bob)
link alice >/dev/null
post "$bob" /groups '{"name":"Skipped"}' | jq -j .group >group

echo step >bugs/alice
post "$alice" /messages '{"id":"01935b3e-6f2c-7a4e-9d1b-000000000001","to":{"user":"bob"},"payload":"cGFya2Vk"}' >/dev/null
while ./rookery ctl --admin "$work/admin.sock" status --check >/dev/null 2>&1; do sleep 0.1; done
./rookery ctl --admin "$work/admin.sock" backup --to "$work/backup"
stop

echo load | tee bugs/alice >"bugs/$(cat group)"
./rookery restore --from backup --data data
start data
post "$bob" /messages/ack "{\"seq\":\"$(curl -sS "http://$address/v1/messages" -H "Authorization: Bearer $bob" | jq -r .next)\"}"
sleep 2
./rookery ctl --admin "$work/admin.sock" status
stop

rm -f data/LOCK data/store*/LOCK
find data -type f -size +1k -exec fallocate --dig-holes {} \;
tar --sparse --sort=name --owner=0 --group=0 --numeric-owner -cf - data group | gzip -9n >"$out"
