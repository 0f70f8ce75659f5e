#!/usr/bin/env bash
# Writes a fixture with withheld reads: generate.sh BINARY OUT.tar.gz [again]. Needs curl, jq, fallocate and GNU tar.
#
# The archive holds data/. Bob has read Alice's first message, turned read receipts off, and read her second.
# With "again", Alice has then sent a third, Bob has turned receipts on, and Alice has sent a fourth.
set -euo pipefail
rookery=$(realpath "$1") out=$(realpath "$2") address=127.0.0.1:${PORT:-18431} work=$(mktemp -d) pid=
trap 'kill -9 $pid 2>/dev/null || true; rm -rf "$work"' EXIT
cd "$work"

"$rookery" serve --data data --listen "$address" --admin ./admin.sock --shards 1 --loops 1 --time-to-live 36500d >log 2>&1 &
pid=$!
"$rookery" ctl --admin ./admin.sock status --check --wait 1m
call() { # token method path body
	curl -sS --fail-with-body -X "$2" "http://$address/v1$3" -H 'Content-Type: application/json' ${1:+-H "Authorization: Bearer $1"} -d "$4"
}
sign_up() { # user; prints a token
	call "" POST /users "{\"user\":\"$1\",\"password\":\"correct horse\"}" >/dev/null
	call "" POST /devices "{\"user\":\"$1\",\"password\":\"correct horse\"}" | jq -r .token
}
send() { # order
	call "$alice" POST /messages "{\"id\":\"01935b3e-6f2c-7a4e-9d1b-00000000000$1\",\"to\":{\"user\":\"bob\"},\"payload\":\"aGk=\"}"
}
send_and_read() { # order
	send "$1"
	call "$bob" POST /messages/read "{\"conversation\":{\"user\":\"alice\"},\"order\":\"$1\"}"
}

alice=$(sign_up alice) bob=$(sign_up bob)
send_and_read 1
call "$bob" PATCH /users/bob '{"privacy":{"readReceipts":"NOBODY"}}'
send_and_read 2
if [ "${3-}" = again ]; then
	send 3
	call "$bob" PATCH /users/bob '{"privacy":{"readReceipts":"EVERYONE"}}'
	send 4
fi
kill "$pid" && wait "$pid"

rm -f data/LOCK data/store*/LOCK
find data -type f -size +1k -exec fallocate --dig-holes {} \;
tar --sparse --sort=name --owner=0 --group=0 --numeric-owner -cf - data | gzip -9n >"$out"
