package client

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/client/internal/e2ee"
)

// Each connection is followed by checks: of the user's own devices, the prekeys, the vault and the
// list of nodes. They take turns, so that they share one HTTP connection. A server spends more on a
// TLS handshake than on all of them, and after a restart every client makes them.

// turnWait is how long a check waits for another, which may hang on a dead connection.
const turnWait = 5 * time.Second

// takeTurn waits until no other check runs. The result ends the turn.
func (c *Client) takeTurn() (end func()) {
	timer := time.NewTimer(turnWait)
	defer timer.Stop()
	select {
	case c.checking <- struct{}{}:
		return func() { <-c.checking }
	case <-timer.C:
	case <-c.ctx.Done():
	}
	return func() {}
}

// isCheck reports whether a call of the encryption is one that follows each connection.
func (c *Client) isCheck(call e2ee.Call) bool {
	if call.Path == "/v1/identities" {
		return strings.Contains(call.Body, strconv.Quote(c.Status().Self.User))
	}
	return call.Method == http.MethodGet && call.Path == "/v1/prekeys"
}
