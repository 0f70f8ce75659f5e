package api

import (
	"context"
	"net/http"
	"net/netip"
	"time"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/events"
)

// Waiting configures long polls and event streams. They do not count as concurrent
// requests.
type Waiting struct {
	// Polls is the most concurrent long polls. Default: limits.Parked.
	Polls int
	// Streams serves event streams. Nil turns them off.
	Streams Streams
}

// Streams serves a device's event stream until it ends. A fault means that nothing was
// written.
type Streams interface {
	Serve(w http.ResponseWriter, r *http.Request, from netip.Addr, hello events.Hello) *nodepb.Fault
}

func (w Waiting) polls() int {
	if w.Polls > 0 {
		return w.Polls
	}
	return limits.Parked
}

// poll is a list request that waits until an entry is stored or the time is up. It is
// parked at the user's actor, whose Woken is only a hint to ask again. The response always
// comes from a later list request, and one more is made when the time is up. So nothing is
// shown before it is durable, and a lost hint only costs time.
func (a *API) poll(c *call, list *nodepb.List, wait time.Duration) (reply, *nodepb.Fault) {
	select {
	case a.polls <- struct{}{}:
		defer func() { <-a.polls }()
	default:
		a.cfg.Metrics.polls.WithLabelValues("full").Inc()
		return reply{}, fault.New(fault.Unavailable, "", "too many long polls on this node; omit wait, or try another node")
	}
	c.releaseSlot()
	c.waited = true
	a.cfg.Metrics.parked.Inc()
	defer a.cfg.Metrics.parked.Dec()

	// The poll ends when the token expires.
	if !c.until.IsZero() {
		wait = min(wait, c.until.Sub(a.cfg.Now()))
	}
	ctx, cancel := context.WithTimeout(c.r.Context(), wait)
	defer cancel()
	defer context.AfterFunc(a.serving, cancel)()
	out, end, f := a.await(ctx, c, list)
	if f != nil && end == "" {
		end = f.GetCode()
	}
	a.cfg.Metrics.polls.WithLabelValues(end).Inc()
	return out, f
}

// await repeats the request until there are entries or the context ends. The string is the
// outcome for the metric.
func (a *API) await(ctx context.Context, c *call, list *nodepb.List) (reply, string, *nodepb.Fault) {
	list.Park = &nodepb.Park{}
	for ctx.Err() == nil {
		q := c.ownRequest()
		q.Body = &nodepb.Ask_List{List: list}
		answer, err := a.cfg.Backend.Ask(ctx, q)
		switch {
		case err != nil && ctx.Err() != nil:
			continue
		case err != nil:
			a.cfg.Log.Warn("a user's actor did not answer in time", "route", c.r.Pattern, "err", err)
			return reply{}, "", fault.New(fault.Unavailable, "", "no answer in time")
		case answer.GetFault() != nil:
			return reply{}, "", answer.GetFault()
		case answer.GetWoken() != nil:
			continue
		}
		p, f := a.encodePage(c, list.GetAfter(), answer)
		switch {
		case f != nil:
			return reply{}, "", f
		case !p.empty || !p.end:
			return p.reply(), "entries", nil
		case p.next <= list.GetAfter(): // the actor should have parked it
			return reply{}, "", a.unexpected(c, reads)
		}
		list.After = p.next // no stored entry matches the filter
	}
	if c.r.Context().Err() != nil {
		return reply{}, "gone", nil
	}
	return a.finalList(c, list)
}

// finalList asks once more, without waiting.
func (a *API) finalList(c *call, list *nodepb.List) (reply, string, *nodepb.Fault) {
	list.Park = nil
	q := c.ownRequest()
	q.Body = &nodepb.Ask_List{List: list}
	answer, f := a.ask(c, reads, q)
	if f != nil {
		return reply{}, "", f
	}
	p, f := a.encodePage(c, list.GetAfter(), answer)
	switch {
	case f != nil:
		return reply{}, "", f
	case !p.empty || !p.end:
		return p.reply(), "entries", nil
	case a.serving.Err() != nil:
		return reply{}, "drain", fault.New(fault.Unavailable, "", "the node is shutting down; no entries have arrived")
	default:
		return p.reply(), "time", nil
	}
}
