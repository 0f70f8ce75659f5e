package admission

import (
	"io"
	"net/http"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/transport/cost"
)

// discardIdle is how long a client may pause while it sends a body that was refused.
const discardIdle = 500 * time.Millisecond

var discardLimit = cost.Limit{PerSecond: limits.DiscardRate, Burst: limits.DiscardBurst, MaxDebt: 1}

// MayDiscard charges for input that was read only to be thrown away, and reports whether more
// may be read. Closing a socket with unread input sends a TCP reset. A client that is still
// writing then sees a network error instead of our refusal, and sends the same thing again.
// All connections share one budget, so those that never stop cost little in all.
func (g *Gate) MayDiscard(bytes int) bool {
	g.discardMu.Lock()
	defer g.discardMu.Unlock()
	return !g.discarded.Charge(g.cfg.Clock(), float64(bytes), discardLimit)
}

// answerUnread answers a request whose body will not be read, and ends its connection.
func (g *Gate) answerUnread(w http.ResponseWriter, r *http.Request, body io.Reader, answer func()) {
	w.Header().Set("Connection", "close")
	ctl := http.NewResponseController(w)
	// net/http discards some of the body itself, outside our limits.
	defer func() { _ = ctl.SetReadDeadline(time.Now().Add(discardIdle)) }() // fails if the connection is closed
	answer()
	// A response without a length is complete only when the handler has returned.
	c := connOf(r)
	if c == nil || body == http.NoBody || w.Header().Get("Content-Length") == "" || ctl.Flush() != nil {
		return
	}
	if half, ok := c.conn.(interface{ CloseWrite() error }); ok && half.CloseWrite() != nil {
		return
	}
	g.pending.wait(c.conn, 0) // so that it can be evicted
	piece := make([]byte, 4*bodyChunk)
	for end := time.Now().Add(limits.CloseLinger); time.Now().Before(end); {
		_ = ctl.SetReadDeadline(time.Now().Add(discardIdle)) // if this fails, so does Read
		if n, err := body.Read(piece); !g.MayDiscard(n) || err != nil {
			return
		}
	}
}
