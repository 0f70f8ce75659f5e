//go:build e2e

package hostile

import (
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

const usual = 4 * time.Second

// overTLS allows for limits.PendingHTTP handshakes. The accept queue holds a TLS connection only
// until its first record, and from then on it has a goroutine and buffers.
func (b bound) overTLS() bound {
	if b.conns > 0 {
		b.rss += 200
	}
	return b
}

// How much memory each attack may cost, with slack for the garbage collector.
var bounds = []bound{
	{"half-open", 10_000, 1, usual, 30},
	{"half-open-one-address", 10_000, 1, usual, 30},
	{"slow-request-line", 4000, 1, usual, 30},
	{"slow-headers", 4000, 1, usual, 30},
	{"slow-body", 4000, 1, usual, 200},    // 20 kB of heap and a stack for each of limits.PendingHTTP; the collector doubles the heap
	{"refused-body", 4000, 1, usual, 250}, // a refused request has a larger buffer, of 16 KiB, for what it discards
	{"keep-alive", 4000, 1, usual, 200},
	{"no-hello", 8000, 1, usual, 200},
	{"slow-frame", 4000, 1, usual, 100},
	{"slow-payload-stranger", 2000, 1, usual, 100},
	{"slow-payload", 1500, 1500, usual, 300},
	{"tiny-fragments", 0, 8, usual, 100},
	{"endless-message", 0, 16, usual, 100},
	{"ping-flood", 0, 16, usual, 100},
	{"violations", 0, 1, usual, 100},
	{"connection-churn", 0, 16, usual, 100},
	{"offers", 0, 1, usual, 100},
	{"never-reads", 0, 600, 10 * time.Second, 2*limits.Unread>>20 + 200}, // twice: the collector lets garbage grow as large as what is used
	{"never-acks", 0, 16, usual, 200},
	{"bad-json", 0, 16, usual, 200},
	{"bad-protobuf", 0, 16, usual, 200},
	{"broken-hello", 0, 1, usual, 200},
	{"hello-again", 0, 16, usual, 100},
	{"takeover", 0, 1, usual, 100},
	{"foreign-tokens", 0, 16, usual, 100},
	{"frame-flood", 0, 16, usual, 100},
	{"typing-flood", 0, 16, usual, 100},
	{"signal-flood", 0, 16, usual, 100},
	{"watch-flood", 0, 16, usual, 200},
	{"many-conversations", 0, 16, usual, 200},
	{"send-flood", 0, 16, usual, 200},
	{"beyond", 0, 16, usual, 100},
	{"registrations", 0, 1, usual, 200},
	{"logins", 0, 1, usual, 200},
	{"device-churn", 0, 1, usual, 200},
	{"refreshes", 0, 16, usual, 100},
	{"profiles", 0, 16, usual, 100},
	{"blocks", 0, 16, usual, 100},
	{"giant-bodies", 0, 16, usual, 200},
}
