package admission

import (
	"net/http"

	"github.com/rookery-im/rookery/transport/ws"
)

// How much of its cost to the accept rate a connection gets back.
const (
	// With a full refund, each connection makes room for the next while the rate adds new ones.
	// So more and more are accepted, until none waits or a loop withholds the refunds.
	fullRefund = 1.0
	// A browser needs connections without a token for a page's files and for CORS. But anybody
	// can make such requests, so they can only double the rate.
	anonymousRefund = 0.5
)

// WithholdRefunds reports whether a loop wants the plain accept rate: because it is busy, or because
// the operator has chosen the rate. While any loop does, only Returned raises the rate.
func (g *Gate) WithholdRefunds(loop int, withhold bool) { g.noRefunds.set(loop, withhold) }

// succeeded refunds the connection of a request that was not refused.
func (g *Gate) succeeded(r *http.Request) {
	c := connOf(r)
	if c == nil || c.tokenChecked || IsProbe(r) || !g.rate.loaded.Load() {
		return
	}

	c.tokenChecked = ws.Bearer(r.Header) != "" // only once, because an invalid token is in no cache
	if _, valid := g.deviceOf(r); valid {
		g.outcomes.authenticated(RemoteAddr(r).Addr())
		g.refund(r, fullRefund)
	} else {
		g.refund(r, anonymousRefund)
	}
}

// refund raises what a request's connection has got back to the given share. A flood earns nothing,
// so it stays at the accept rate however much capacity the node has. A refund that is withheld is lost.
func (g *Gate) refund(r *http.Request, share float64) {
	c := connOf(r)
	if c == nil || c.refunded >= share {
		return
	}
	if !g.noRefunds.any() {
		g.rate.credit(share - c.refunded)
	}
	c.refunded = share
}
