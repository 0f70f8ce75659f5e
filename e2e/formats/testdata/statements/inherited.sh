#!/usr/bin/env bash
# Writes a fixture with inherited settings: inherited.sh BINARY OUT.tar.gz. Needs fallocate and GNU tar.
#
# The archive holds data/, a restored node. It has inherited registration=closed and time-to-live=365d,
# and token-life=3h is set for its whole cluster.
set -euo pipefail
rookery=$(realpath "$1") out=$(realpath "$2") work=$(mktemp -d) pid=
trap 'kill -9 $pid 2>/dev/null || true; rm -rf "$work"' EXIT
cd "$work"

ctl() { "$rookery" ctl --admin ./admin.sock "$@"; }
start() { # FLAG...
  "$rookery" serve --listen 127.0.0.1:0 --admin ./admin.sock --shards 1 --loops 1 "$@" >>log 2>&1 &
  pid=$!
  ctl status --check --wait 1m
}
stop() { kill "$pid" && wait "$pid"; }

start --data old --registration closed --time-to-live 365d
ctl backup --to backup
stop

"$rookery" restore --from backup --data data
start --data data
ctl setting set token-life 3h
stop

rm -f data/LOCK data/store*/LOCK
find data -type f -size +1k -exec fallocate --dig-holes {} \;
tar --sparse --sort=name --owner=0 --group=0 --numeric-owner -cf - data | gzip -9n >"$out"
