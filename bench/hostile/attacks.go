package hostile

import (
	"strings"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

const (
	requestLine = "GET /v1/ws"
	headers     = requestLine + " HTTP/1.1\r\nHost: rookery\r\n"

	// A request's path decides whether the node reads a body of this length, or refuses it at once.
	bodyBegins = " HTTP/1.1\r\nHost: rookery\r\nContent-Type: application/json\r\nContent-Length: 500000\r\n\r\n{"
)

// Attacks returns every attack.
func Attacks() []Attack {
	long := strings.Repeat("x-y: z\r\n", limits.Name)
	return []Attack{
		{"half-open", "limits.AcceptQueue and limits.HandshakeTimeout", halfOpen(manyAddresses)},
		{"half-open-one-address", "limits.AcceptQueue and limits.HandshakeTimeout", halfOpen(oneAddress)},
		{"slow-request-line", "limits.AcceptQueue and limits.HandshakeTimeout", slowHTTP(requestLine, long)},
		{"slow-headers", "limits.AcceptQueue and limits.HandshakeTimeout", slowHTTP(headers, long)},
		{"slow-body", "limits.PendingHTTP and ReadTimeout; a handler starts only once the body is read", slowHTTP("POST /v1/messages"+bodyBegins, long)},
		{"refused-body", "limits.PendingHTTP and CloseLinger", slowHTTP("POST /v1/users"+bodyBegins, long)},
		{"keep-alive", "limits.PendingHTTP", keepAlive},
		{"no-hello", "limits.HelloTimeout and limits.Unauthenticated", noHello},
		{"slow-frame", "limits.HelloTimeout", slowFrame},
		{"slow-payload-stranger", "limits.Greeting", slowPayload(noToken)},
		{"slow-payload", "limits.Unfinished and limits.PartialTimeout", slowPayload(device)},
		{"tiny-fragments", "limits.Message and the cost budget", tinyFragments},
		{"endless-message", "limits.Message", endless},
		{"ping-flood", "limits.PendingHigh and the cost budget", pingFlood},
		{"violations", "one connection each", violations},
		{"connection-churn", "one record each", churn},
		{"offers", "MaxHeaderBytes, and no extensions", offers},

		{"never-reads", "limits.PendingHigh, limits.Unread and limits.SlowConsumer", neverReads},
		{"never-acks", "limits.Redelivery, and the rate of hellos", neverAcks},
		{"bad-json", "limits.Message and limits.JSONDepth", flood(16, badJSON)},
		{"bad-protobuf", "limits.Message", badProtobuf},
		{"broken-hello", "limits.Greeting", brokenHello},
		{"hello-again", "the connection ends", flood(16, helloAgain)},
		{"takeover", "one session of a device", takeover},
		{"foreign-tokens", "a connection for each", foreignTokens},
		{"frame-flood", "limits.PendingHigh, and the rate of frames", flood(16, frameFlood)},
		{"typing-flood", "the rate of typing", flood(16, typingFlood)},
		{"signal-flood", "the rate of signals, limits.Signal", flood(16, signalFlood)},
		{"watch-flood", "limits.Watched, limits.Watchers and the rate of watches", flood(16, watchFlood)},
		{"many-conversations", "limits.Chains, limits.InFlight and the rate of sends", flood(16, manyConversations)},
		{"send-flood", "limits.InFlightPerConversation, limits.InFlight, limits.SenderShare", flood(16, sendFlood)},
		{"beyond", "nothing is kept of it", flood(16, beyond)},

		{"registrations", "auth.AccountsPerSecond, and auth.PasswordWorkers", calls(32, registrations)},
		{"logins", "auth.AccountsPerSecond, and auth.PasswordWorkers", calls(32, logins)},
		{"device-churn", "auth.AccountsPerSecond, and limits.Devices", calls(churners, deviceChurn)},
		{"refreshes", "the rate of requests of a device", calls(16, refreshes)},
		{"profiles", "the rate of requests of a device", calls(16, profiles)},
		{"blocks", "limits.Blocks, and the rate of requests of a device", calls(16, blocks)},
		{"giant-bodies", "limits.Body", calls(16, giants)},
	}
}
