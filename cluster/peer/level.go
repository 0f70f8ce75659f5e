package peer

import (
	"context"
	"math"
	"slices"

	"github.com/rookery-im/rookery/internal/domain/feature"
	peerpb "github.com/rookery-im/rookery/proto/rookery/peer/v1"
)

// unknownLevel lets every body be queued for a peer that has not sent a welcome yet.
// The first welcome withdraws those that must not pass.
const unknownLevel feature.Level = math.MaxUint32

// passes reports whether a body may go to or come from a peer that supports the
// given level. It is checked per body, because the active level can rise while a
// stream is open.
func (l *Links) passes(supports feature.Level, body []byte) bool {
	return supports >= l.cfg.Active() || l.cfg.Exempt(body)
}

// handlerFor returns the handler for the stream that began with the greeting.
func (l *Links) handlerFor(g *peerpb.Greeting) Handler {
	supports := feature.Level(g.GetSupportedLevel())
	if active := l.cfg.Active(); supports < active {
		l.cfg.Metrics.Refused.Inc()
		l.cfg.Logger.Warn("peer is too old; no data is exchanged with it until it is upgraded",
			"from", g.GetFrom(), "supports", supports, "needed", active)
	}
	return levelFilter{l.cfg.Handler, l, supports, l.GatewayOnly(g.GetFrom())}
}

// levelFilter drops the incoming bodies of an outdated peer, except the exempt ones, and those
// that a gateway may not send.
type levelFilter struct {
	Handler
	links    *Links
	supports feature.Level
	gateway  bool
}

func (f levelFilter) filter(bodies [][]byte) [][]byte {
	return slices.DeleteFunc(bodies, func(body []byte) bool {
		return !f.links.passes(f.supports, body) || f.gateway && f.links.cfg.DataOnly(body)
	})
}

func (f levelFilter) Receive(ctx context.Context, from string, bodies [][]byte) error {
	if bodies = f.filter(bodies); len(bodies) == 0 {
		return nil
	}
	return f.Handler.Receive(ctx, from, bodies)
}

func (f levelFilter) ReceiveUnreliable(from string, bodies [][]byte) {
	if bodies = f.filter(bodies); len(bodies) > 0 {
		f.Handler.ReceiveUnreliable(from, bodies)
	}
}
