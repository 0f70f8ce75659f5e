#!/usr/bin/env bash
# Writes a fixture of a stopped cluster: generate.sh BINARY OUT.tar.gz. Needs curl, jq, fallocate and GNU tar.
#
# The archive holds 1/, 2/ and 3/, and Bob's token. Only node 1 states registration=closed. A direct message
# and a group's wait for Bob. Node 3 was stopped before those were sent, and the other two have crashed.
set -euo pipefail
rookery=$(realpath "$1") out=$(realpath "$2") port=${PORT:-18431} work=$(mktemp -d) pids=()
trap 'kill -9 "${pids[@]}" 2>/dev/null || true; rm -rf "$work"' EXIT
cd "$work"

start() { # NUMBER FLAG...
	"$rookery" serve --data "$1" --listen "127.0.0.1:$((port + $1))" --gossip "127.0.0.1:$((port + 10 + $1))" --admin "./$1.sock" \
		--shards 2 --loops 1 --time-to-live 36500d "${@:2}" >>"$1.log" 2>&1 &
	pids[$1]=$!
}
await() { "$rookery" ctl --admin "./$1.sock" status --check --wait 3m; }
call() { # TOKEN PATH BODY
	curl -sS --fail-with-body --retry 30 --retry-delay 1 -o response "http://127.0.0.1:$((port + 2))/v1$2" \
		-H 'Content-Type: application/json' ${1:+-H "Authorization: Bearer $1"} -d "$3"
	cat response
}
sign_up() { # USER; prints a token
	call "" /users "{\"user\":\"$1\",\"password\":\"correct horse\"}" >/dev/null
	call "" /devices "{\"user\":\"$1\",\"password\":\"correct horse\"}" | jq -r .token
}

start 1 --token-life 36500d
start 2 --join "127.0.0.1:$((port + 11))"
start 3 --join "127.0.0.1:$((port + 11))"
await 2
await 3
alice=$(sign_up alice) bob=$(sign_up bob)
printf %s "$bob" >token

kill "${pids[1]}" && wait "${pids[1]}"
start 1 --token-life 36500d --registration closed --join "127.0.0.1:$((port + 12))"
await 1
kill "${pids[3]}" && wait "${pids[3]}"

call "$alice" /messages '{"id":"01935b3e-6f2c-7a4e-9d1b-000000000001","to":{"user":"bob"},"payload":"d2FpdHM="}'
group=$(call "$alice" /groups '{"name":"club","members":["bob"]}' | jq -r .group)
call "$alice" /messages "{\"id\":\"01935b3e-6f2c-7a4e-9d1b-000000000002\",\"to\":{\"group\":\"$group\"},\"payload\":\"dG8gYWxs\"}"
kill -9 "${pids[1]}" "${pids[2]}"
wait || true

rm -f ./?/LOCK ./?/store*/LOCK
find 1 2 3 -type f -size +1k -exec fallocate --dig-holes {} \;
tar --sparse --sort=name --owner=0 --group=0 --numeric-owner -cf - 1 2 3 token | gzip -9n >"$out"
