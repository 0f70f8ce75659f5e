package scenario

import "strings"

// hints name the setting behind a refusal. The first that matches counts.
var hints = []struct{ sign, hint string }{
	{"start_chats", "the server's users-cannot setting includes start-chats"},
	{"create_groups", "the server's users-cannot setting includes create-groups"},
	{"strangers", "the server's strangers-per-day or strangers-per-day-new is too low for new accounts with 12 contacts and two groups"},
	{"permission_denied/refused", "the server's before-send hook (before-send-url) refuses the benchmark's messages"},
	{"/unchecked", "the server's before-send hook (before-send-url) does not respond"},
	{"mailbox_full", "the server's mailbox-entries or mailbox-size limit is reached"},
	{"too_many_members", "the server's group-members is too low"},
	{"hello was refused: \"rate_limited", "the server's rate-hello limit is reached"},
	{"rate_limited", "the server's rate-sends, rate-frames, rate-requests or group-deliveries limit is reached"},
	{"HTTP/1.1 429", "the server's handshakes-per-address or unauthenticated-per-address limit is reached: lower --at-once, and list a proxy in trusted-proxies"},
	{"HTTP/1.1 503", "no node is serving, or the server's max-connections limit is reached"},
	{"upgrading: the request timed out", "the server may be at its accept-rate or max-connections limit, or a proxy may be at its own limit"},
	{"upgrading: the node ended the stream", "the server may be at its max-connections"},
	{"refresh token were refused", "--addr and --admin may lead to different clusters"},
	{"/v1/about: 401", "the server's admin-token-file is set: pass that token with --admin-token-file"},
	{"/v1/groups: 401", "--addr and --admin lead to different clusters, or the server's token-life is shorter than the setup"},
	{"no hello in time", "the server or the bench has stalled for longer than the server's hello-timeout"},
	{"closed with 4101", "--addr and --admin may lead to different clusters"},
	{"127.0.0.1:9090: connect: connection refused", "no node is running at that address; --self starts one for the run"},
	{"too many open files", "raise ulimit -n"},
}

// Hint returns words to add to an error's text, which name the setting that has caused it, or "".
func Hint(text string) string {
	for _, h := range hints {
		if strings.Contains(text, h.sign) {
			return " (" + h.hint + ")"
		}
	}
	return ""
}
