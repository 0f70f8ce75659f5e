#!/bin/bash
# Writes a fixture: generate.sh ROOKERY_BINARY OUT.tar.gz. Needs curl, jq, python3, fallocate and GNU tar.
#
# The archive holds data/, a node's data directory; token, the token of bob's first
# device; refresh, ivan's refresh token; evicted, those of the evicted devices, one on each line; abandoned,
# the ids of the groups that their last member has left; and apikey, an API key. The first run makes
# checkpoints, so its changes are Badger rows. The second is killed before any, so its changes are
# only in the Raft log.
# Never regenerate a committed fixture with another binary.
set -euo pipefail
binary=$1 out=$(realpath "$2") address=127.0.0.1:${PORT:-18431} hook_port=${HOOK_PORT:-18433}
work=$(mktemp -d)
trap 'kill -9 $hook $pid 2>/dev/null || true; rm -rf "$work"' EXIT
echo "whsec_$(head -c 32 /dev/urandom | base64)" >"$work/secret"

# The before-send hook replaces the text "bad" with "***".
python3 - "$hook_port" 2>/dev/null <<'END' &
import http.server, json, sys
class Hook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        data = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["data"]
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b'{"allow":true,"payload":"Kioq"}' if data.get("payload") == "YmFk" else b'{"allow":true}')
http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Hook).serve_forever()
END
hook=$!

start() { # checkpoint interval, and further flags
	# The node answers its own webhooks with 404, so their jobs wait.
	"$binary" serve --data "$work/data" --listen "$address" --admin "$work/admin.sock" --shards 4 --loops "${LOOPS:-1}" \
		--time-to-live 36500d --token-life 36500d --checkpoint-every "$1" --rate-login 100/100 \
		--webhook-url "http://$address/nowhere" --webhook-secret-file "$work/secret" --webhook-events message.accepted \
		--before-send-url "http://127.0.0.1:$hook_port/" --strangers-per-day 100 \
		--webhook-users nina --push-allow-networks 127.0.0.2/32 "${@:2}" >>"$work/log" 2>&1 &
	pid=$!
	curl -sf --retry 60 --retry-delay 1 --retry-all-errors "http://$address/readyz" >/dev/null
}
call() { # token method path [body]
	curl -sS --fail-with-body -X "$2" "http://$address/v1$3" -H 'Content-Type: application/json' \
		${1:+-H "Authorization: Bearer $1"} ${4:+-d "$4"}
}
register() { call "" POST /users "{\"user\":\"$1\",\"name\":\"$1\",\"password\":\"correct horse\"}" >/dev/null; }
link() { call "" POST /devices "{\"user\":\"$1\",\"password\":\"correct horse\",\"deviceName\":\"$2\"}" | jq -r .token; }
send() { # token user-or-group digit text
	local kind=user
	[[ $2 != g_* ]] || kind=group
	call "$1" POST /messages "{\"id\":\"01935b3e-6f2c-7a4e-9d1b-00000000000$3\",\"to\":{\"$kind\":\"$2\"},\"payload\":\"$(printf %s "$4" | base64)\"}" >/dev/null
}
ack() { call "$1" POST /messages/ack "{\"seq\":\"$(call "$1" GET /messages | jq -r .next)\"}"; }
upload() { call "$1" POST "/media?name=$2" "$3" | jq -r .id; } # token name text
post() { call "$1" POST /statuses "{\"payload\":\"$(printf %s "$2" | base64)\"}" | jq -r .id; }
tell() { # user digit text; from olga, by the server API
	call "$apikey" POST /server/messages "{\"id\":\"01935b3e-6f2c-7a4e-9d1b-00000000000$2\",\"from\":\"olga\",\"to\":{\"user\":\"$1\"},\"payload\":\"$(printf %s "$3" | base64)\"}" >/dev/null
}
device() { call "$apikey" POST "/server/users/$1/devices" | jq -r .token; }
publish() { # token key...; the key "last" is the last resort
	call "$1" PUT /prekeys "$(jq -n '{suite: "fixture", identity: ("identity" | @base64), certificate: ("certificate" | @base64), registrationId: 7,
		prekeys: [$ARGS.positional[] | {kind: "curve", id: ., key: @base64, lastResort: (. == "last")}]}' --args "${@:2}")" >/dev/null
}
timer() { # token user-or-group digit seconds
	local kind=user
	[[ $2 != g_* ]] || kind=group
	call "$1" POST /messages "{\"id\":\"01935b3e-6f2c-7a4e-9d1b-00000000000$3\",\"to\":{\"$kind\":\"$2\"},\"kind\":\"CONTROL\",\"ttl\":\"2000000000s\",
		\"payload\":\"$(printf '{"timer":{"seconds":%d}}' "$4" | base64)\"}" >/dev/null
}
moderate() { # the prefix of three new users
	local user owner member group to
	for user in owner member outsider; do register "$1-$user"; done
	owner=$(link "$1-owner" phone) member=$(link "$1-member" phone)
	group=$(call "$owner" POST /groups "{\"name\":\"Strict\",\"members\":[\"$1-member\"]}" | jq -r .group)
	call "$owner" DELETE "/groups/$group/members/$1-outsider?ban=true"
	call "$member" PATCH "/users/$1-member" '{"privacy":{"groups":"NOBODY"}}' >/dev/null
	call "$apikey" PUT "/server/users/$1-member/contacts/$1-outsider"
	for to in "$1-member" "$group"; do
		send "$owner" "$to" 1 bad
		send "$owner" "$to" 2 hidden
	done
	settle
	for to in "$1-owner" "$group"; do call "$member" DELETE "/conversations/$to/messages?id=01935b3e-6f2c-7a4e-9d1b-000000000002"; done
	call "$member" POST /reports "{\"user\":\"$1-owner\",\"reason\":\"$1-open\",
		\"messages\":[{\"id\":\"01935b3e-6f2c-7a4e-9d1b-000000000001\",\"payload\":\"Kioq\"}]}" >/dev/null
	"$binary" ctl --admin "$work/admin.sock" report resolve \
		"$(call "$member" POST /reports "{\"user\":\"$1-outsider\",\"reason\":\"$1-resolved\"}" | jq -r .id)" >/dev/null
}
desert() { # the prefix of three new users; sets posts to the path of nine posts, without the last digit
	local user author channel digit
	for user in author former reader; do register "$1-$user"; done
	for user in former reader; do link "$1-$user" phone >/dev/null; done
	author=$(link "$1-author" phone)
	channel=$(call "$author" POST /groups "{\"type\":\"CHANNEL\",\"members\":[\"$1-former\",\"$1-reader\"]}" | jq -r .group)
	for digit in {1..9}; do send "$author" "$channel" "$digit" post; done
	call "$author" DELETE "/groups/$channel/members/$1-former"
	posts=/server/users/$1-author/conversations/$channel/messages/01935b3e-6f2c-7a4e-9d1b-00000000000
}
retract() { # the prefix of two new users
	local user editor
	for user in editor viewer; do register "$1-$user"; done
	editor=$(link "$1-editor" phone)
	link "$1-viewer" phone >/dev/null
	call "$apikey" DELETE "/server/media/$(upload "$editor" gone.json "\"$1\"")"
	send "$editor" "$1-viewer" 1 edited
	call "$editor" POST /messages "{\"id\":\"01935b3e-6f2c-7a4e-9d1b-000000000002\",\"to\":{\"user\":\"$1-viewer\"},\"kind\":\"CONTROL\",
		\"payloads\":[{\"user\":\"$1-viewer\",\"device\":1,\"payload\":\"4u4B\"}]}" >/dev/null
}
compose() { # token user digit kind content [the digit of its target]
	call "$1" POST /messages "$(jq -nc --arg id 01935b3e-6f2c-7a4e-9d1b-00000000000 '$ARGS.positional as [$user, $digit, $kind, $content, $target] |
		{id: ($id + $digit), to: {$user}, $kind, payload: ($content | @base64)} + if $target then {replyTo: ($id + $target)} else {} end' --args "${@:2}")" >/dev/null
}
trade() { # the prefix of three new users
	local user seller buyer spammer channel
	for user in seller buyer spammer; do register "$1-$user"; done
	seller=$(link "$1-seller" phone) buyer=$(link "$1-buyer" phone) spammer=$(link "$1-spammer" phone)
	compose "$seller" "$1-buyer" 1 CUSTOM '{"custom":{"type":"offer","text":"bicycle"}}'
	compose "$seller" "$1-buyer" 2 CONTROL '{"edit":{"text":"withdrawn","custom":{"type":"closed"}}}' 1
	compose "$seller" "$1-buyer" 3 CONTROL '{"edit":{"text":"sold"}}' 1
	compose "$buyer" "$1-seller" 4 CONTROL '{"reaction":{"emoji":"rude"}}' 1
	call "$apikey" DELETE "/server/users/$1-buyer/conversations/$1-seller/messages/01935b3e-6f2c-7a4e-9d1b-000000000004"

	channel=$(call "$buyer" POST /groups "{\"type\":\"CHANNEL\",\"members\":[\"$1-seller\"]}" | jq -r .group)
	call "$buyer" PUT "/groups/$channel/members/$1-seller" '{"role":"ADMIN"}'
	send "$seller" "$channel" 5 "posted by a former admin"
	call "$seller" DELETE "/groups/$channel/members/$1-seller"

	send "$spammer" "$1-buyer" 6 spam
	call "$buyer" POST /reports "{\"user\":\"$1-spammer\",\"reason\":\"$1-checked\",\"messages\":[
		{\"id\":\"01935b3e-6f2c-7a4e-9d1b-000000000006\",\"payload\":\"c3BhbQ==\"},
		{\"id\":\"01935b3e-6f2c-7a4e-9d1b-000000000006\",\"payload\":\"Zm9yZ2Vk\"}]}" >/dev/null
	"$binary" ctl --admin "$work/admin.sock" user purge --yes "$1-spammer" >/dev/null
}
crowd() { # the prefix of a new user
	local token
	register "$1-crowded"
	call "" POST /devices "{\"user\":\"$1-crowded\",\"password\":\"correct horse\"}" | jq -r .refreshToken >>"$work/evicted"
	until [[ ${token:-} && $(call "$token" GET /devices | jq '.devices[0].device') != 1 ]]; do
		token=$(call "" POST /devices "{\"user\":\"$1-crowded\",\"password\":\"correct horse\",\"replaceOldest\":true}" | jq -r .token)
	done
	call "$token" PATCH /devices/2 '{"name":"Kitchen"}'
}
suspend_user() { # the prefix of a new user
	register "$1-suspended"
	call "$apikey" PUT "/server/users/$1-suspended/ban" '{"until":"2999-01-01T00:00:00Z"}'
}
prank() { # the prefix of three new users
	local user keeper prankster group
	for user in keeper prankster witness; do register "$1-$user"; done
	keeper=$(link "$1-keeper" phone) prankster=$(link "$1-prankster" phone)
	link "$1-witness" phone >/dev/null
	group=$(call "$keeper" POST /groups "{\"name\":\"Pranked\",\"members\":[\"$1-prankster\",\"$1-witness\"]}" | jq -r .group)
	timer "$keeper" "$group" 1 86400
	timer "$prankster" "$group" 2 3600
	"$binary" ctl --admin "$work/admin.sock" user purge --yes "$1-prankster" >/dev/null
}
abandon() { # the prefix of a new user
	local leaver type group
	register "$1-leaver"
	leaver=$(link "$1-leaver" phone)
	for type in GROUP CHANNEL; do
		group=$(call "$leaver" POST /groups "{\"type\":\"$type\",\"name\":\"Abandoned\"}" | jq -r .group)
		send "$leaver" "$group" 1 "left in a $type"
		send "$leaver" "$group" 2 "to be removed"
		call "$leaver" DELETE "/groups/$group/members/$1-leaver"
		echo "$group" >>"$work/abandoned"
	done
}
vanish() { # the prefix of three new users; one reader acks its messages, and the other's get a summary
	local user writer acker digit
	for user in writer acker sleeper; do register "$1-$user"; done
	writer=$(link "$1-writer" phone) acker=$(link "$1-acker" phone)
	link "$1-sleeper" phone >/dev/null
	for user in acker sleeper; do
		timer "$writer" "$1-$user" 1 2000000000
		send "$writer" "$1-$user" 2 lasting
		timer "$writer" "$1-$user" 3 5
		for digit in {4..9} a b; do send "$writer" "$1-$user" "$digit" brief; done
	done
	ack "$acker"
}
settle() { sleep 2; } # for receipts, which follow the response, and for a checkpoint

start 200ms
for user in alice bob carol mallory; do register $user; done
alice=$(link alice phone) bob=$(link bob phone) carol=$(link carol phone)
link bob tablet >/dev/null
link mallory phone >/dev/null
call "$alice" PATCH /users/alice '{"name":"Alice Liddell","about":"down the rabbit hole"}' >/dev/null
call "$bob" PUT /users/bob/blocks/mallory
send "$alice" bob 1 "acked by the phone"
ack "$bob"
send "$alice" bob 2 "waits in Badger"

# The group has users of its own, so that the other mailboxes are the same in every fixture.
for user in erin frank grace; do register $user; done
erin=$(link erin phone) frank=$(link frank phone)
link grace phone >/dev/null
group=$(call "$erin" POST /groups '{"name":"Tea party","members":["frank","grace"],"whoMayAdd":"ADMINS"}' | jq -r .group)
settle
ack "$frank"
send "$erin" "$group" 1 "waits in Badger"
call "$erin" PUT "/groups/$group/members/frank" '{"role":"ADMIN"}'
settle
call "$frank" GET /messages >/dev/null # frank's mailbox refers to these entries; grace's does not yet

# Level 3: a channel, a reserved name, a refresh token and a ban.
for user in Heidi ivan judy; do register $user; done
heidi=$(link Heidi phone)
call "" POST /devices '{"user":"ivan","password":"correct horse","deviceName":"phone"}' | jq -j .refreshToken >"$work/refresh"
link judy phone >/dev/null
channel=$(call "$heidi" POST /groups '{"type":"CHANNEL","name":"News","members":["ivan"]}' | jq -r .group)
send "$heidi" "$channel" 1 "posted in Badger"
"$binary" ctl --admin "$work/admin.sock" user ban judy >/dev/null

# Level 4: a file that is a picture, contacts, and a status post with a viewer.
for user in kim leo; do register $user; done
kim=$(link kim phone) leo=$(link leo phone)
picture=$(upload "$kim" first.json '{"stored":"in Badger"}')
call "$kim" PATCH /users/kim "{\"picture\":\"$picture\"}" >/dev/null
call "$kim" PUT /contacts/leo
status=$(post "$kim" "posted in Badger")
call "$leo" POST "/statuses/$status/views"

# Level 5: an API key and its users, a waiting message with its webhook job, a mute, and a push
# target. Peggy gets no message, so nothing is sent to her endpoint.
"$binary" ctl --admin "$work/admin.sock" api-key create fixture >"$work/apikey"
apikey=$(cat "$work/apikey")
for user in nina olga peggy; do call "$apikey" PUT /server/users/$user '{"name":"Made by a backend"}' >/dev/null; done
nina=$(device nina) peggy=$(device peggy)
tell nina 1 "waits in Badger"
call "$nina" PUT /conversations/olga/mute
call "$peggy" PUT /push '{"webPush":{"endpoint":"http://127.0.0.2:18432/push","keys":{"auth":"BTBZMqHH6r4Tts7J_aSIgg",
	"p256dh":"BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4"}}}'

# Level 6: an identity and prekeys, of which one is handed out.
level=$("$binary" ctl --admin "$work/admin.sock" upgrade status --json | jq .active)
if ((level >= 6)); then
	register rupert
	rupert=$(link rupert phone)
	publish "$rupert" last one two three
	call "$nina" POST /users/rupert/prekeys/claim >/dev/null
fi

# Level 8: an encrypted group whose epoch a member's keys have raised, a vault with a file, and a
# silent message with its receipt. And settings of the cluster, and a backlog with its summary.
if ((level >= 8)); then
	"$binary" ctl --admin "$work/admin.sock" setting set vault-size 1GiB >/dev/null
	for user in sybil trent; do register $user; done
	sybil=$(link sybil phone) trent=$(link trent phone)
	secret=$(call "$sybil" POST /groups '{"name":"Secret","members":["trent"],"encrypted":true}' | jq -r .group)
	publish "$trent" last
	call "$sybil" POST /messages '{"id":"01935b3e-6f2c-7a4e-9d1b-000000000002","to":{"user":"trent"},"kind":"CONTROL","push":"NONE"}' >/dev/null
	ack "$trent"
	for user in uma victor; do register $user; done
	uma=$(link uma phone)
	link victor phone >/dev/null
	for digit in {1..9}; do send "$uma" victor "$digit" "backlog $digit"; done
	history=$(upload "$sybil" history.json '{"kept":"by the vault"}')
	call "$sybil" PUT /vault "{\"header\":\"$(printf %s "in Badger" | base64)\",\"media\":[\"$history\"]}" >/dev/null
fi

# Level 8: a group with a timer, a banned member and an entry that expires before earlier ones;
# looked-up ids; and a dismissed message. Peggy's push target has a claim on its token.
if ((level >= 8)); then
	for user in wendy xavier yves; do register $user; done
	wendy=$(link wendy phone) xavier=$(link xavier phone)
	brief=$(call "$wendy" POST /groups '{"name":"Brief","members":["yves"]}' | jq -r .group)
	timer "$wendy" "$brief" 1 60
	call "$wendy" POST /contacts/lookup "$(jq -nc '{users: [range(600) | "id\(.)"]}')" >/dev/null
	for digit in 2 3 4; do send "$wendy" xavier $digit unread; done
	call "$xavier" POST /conversations/wendy/dismiss '{"orders":["2"]}'
	"$binary" ctl --admin "$work/admin.sock" user ban yves >/dev/null
fi

# Level 8: history, of a direct chat with an edit and of a group.
if ((level >= 8)); then
	"$binary" ctl --admin "$work/admin.sock" setting set history forever >/dev/null
	for user in zack zoe; do register $user; done
	zack=$(link zack phone) zoe=$(link zoe phone)
	past=$(call "$zack" POST /groups '{"name":"Past","members":["zoe"],"pastVisible":true}' | jq -r .group)
	for to in zoe "$past"; do send "$zack" "$to" 1 "kept in Badger"; done
	call "$zack" POST /messages '{"id":"01935b3e-6f2c-7a4e-9d1b-000000000002","to":{"user":"zoe"},"kind":"CONTROL",
		"replyTo":"01935b3e-6f2c-7a4e-9d1b-000000000001","payload":"'"$(printf '{"edit":{"text":"edited"}}' | base64)"'"}' >/dev/null
	ack "$zoe"
fi

# Level 8: a group ban, privacy.groups, a contact from the backend, a counted stranger, rewritten
# messages, messages that one user has deleted from its history, reports and the audit log.
if ((level >= 8)); then moderate badger; fi

# Level 8: a channel's former subscriber, and removed posts.
if ((level >= 8)); then
	desert badger
	call "$apikey" DELETE "${posts}[1-8]"
fi

# Level 8: a takedown, and an older SDK's encrypted edit.
if ((level >= 8)); then retract badger; fi

# Level 9: a custom message with two edits, a removed reaction, a channel's former admin, a checked
# report and a purge; an evicted and a renamed device; and a ban with an end.
touch "$work/evicted"
if ((level >= 9)); then
	trade badger
	crowd badger
	suspend_user badger
fi

# Level 9: a purged timer, the histories of an abandoned group and channel, and unread messages that
# a timer ends.
touch "$work/abandoned"
if ((level >= 9)); then
	prank badger
	abandon badger
	vanish badger
fi

# Level 7: the record of the last backup.
"$binary" ctl --admin "$work/admin.sock" backup --to "$work/backup" >/dev/null 2>&1
settle
kill $pid
wait $pid

# Level 9: the node's limits, the stored time of a node that listens for others, and an audit entry
# by the cluster.
more=()
if ((level >= 9)); then more=(--gossip "127.0.0.1:${GOSSIP_PORT:-18434}" --history-quota 2GiB); fi

start 1h "${more[@]}"
register dave
dave=$(link dave laptop)
call "$dave" PUT /users/dave/blocks/mallory
send "$alice" bob 3 "waits in the log"
send "$alice" carol 4 "acked in the log"
ack "$carol"
call "$frank" DELETE "/groups/$group/members/grace"
send "$erin" "$group" 2 "waits in the log"
send "$heidi" "$channel" 2 "posted in the log"
upload "$kim" second.json '{"stored":"in the log"}' >/dev/null
call "$leo" PUT /contacts/kim
post "$kim" "posted in the log" >/dev/null
tell nina 2 "waits in the log"
if ((level >= 6)); then
	publish "$rupert" four
	call "$nina" POST /users/rupert/prekeys/claim >/dev/null
fi
if ((level >= 8)); then
	"$binary" ctl --admin "$work/admin.sock" setting set media-size 1KiB >/dev/null
	call "$trent" PUT /prekeys "{\"certificate\":\"$(printf %s another | base64)\"}" >/dev/null
	timer "$wendy" "$brief" 5 90
	call "$xavier" POST /conversations/wendy/dismiss '{"orders":["3"]}'
	send "$uma" victor a "backlog 10"
	for to in zoe "$past"; do send "$zack" "$to" 3 "kept in the log"; done
	send "$sybil" "$secret" 1 "encrypted in the log"
	call "$trent" PUT /vault "{\"header\":\"$(printf %s "in the log" | base64)\"}" >/dev/null
	moderate log
	retract log
	desert log
fi
if ((level >= 9)); then
	trade log
	crowd log
	suspend_user log
	prank log
	abandon log
	vanish log
fi
settle
# A channel pauses between the removals that it passes on, so the last ones are still owed at the kill.
if ((level >= 8)); then call "$apikey" DELETE "${posts}[1-8]"; fi
kill -9 $pid
wait $pid || true

printf %s "$bob" >"$work/token"
rm "$work/data/LOCK" "$work"/data/store*/LOCK
find "$work/data" -type f -size +1k -exec fallocate --dig-holes {} \;
tar -C "$work" --sparse --sort=name --owner=0 --group=0 --numeric-owner -cf - data token refresh evicted abandoned apikey | gzip -9n >"$out"
