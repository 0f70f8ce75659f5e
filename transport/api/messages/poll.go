package messages

import (
	"cmp"
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// poll is a list request that waits until an entry is stored or the time is up. It is
// parked at the user's actor, whose Woken is only a hint to ask again. The response always
// comes from a later list request, and one more is made when the time is up. So nothing is
// shown before it is durable, and a lost hint only costs time.
func (a *API) poll(c *rest.Call, list *nodepb.List, wait time.Duration) (rest.Reply, *nodepb.Fault) {
	select {
	case a.Polls <- struct{}{}:
		defer func() { <-a.Polls }()
	default:
		a.Metrics.polls.WithLabelValues("full").Inc()
		return rest.Reply{}, fault.New(fault.Unavailable, "", "too many long polls on this node; omit wait, or try another node")
	}
	c.BeginWait()
	a.Metrics.parked.Inc()
	defer a.Metrics.parked.Dec()

	// The poll ends when the token expires.
	if !c.Until.IsZero() {
		wait = min(wait, c.Until.Sub(c.Now()))
	}
	ctx, cancel := context.WithTimeout(c.R.Context(), wait)
	defer cancel()
	defer context.AfterFunc(c.Serving, cancel)()
	out, end, f := await(ctx, c, list)
	if f != nil && end == "" {
		end = f.GetCode()
	}
	a.Metrics.polls.WithLabelValues(end).Inc()
	return out, f
}

// await repeats the request until there are entries or the context ends. The string is the
// outcome for the metric.
func await(ctx context.Context, c *rest.Call, list *nodepb.List) (rest.Reply, string, *nodepb.Fault) {
	list.Park = &nodepb.Park{}
	for ctx.Err() == nil {
		q := c.OwnRequest()
		q.Body = &nodepb.Ask_List{List: list}
		answer, err := c.Backend.Ask(ctx, q)
		switch {
		case err != nil && ctx.Err() != nil:
			continue
		case err != nil:
			c.Log.Warn("a user's actor did not answer in time", "route", c.R.Pattern, "err", err)
			return rest.Reply{}, "", fault.New(fault.Unavailable, "", "the request timed out")
		case answer.GetFault() != nil:
			return rest.Reply{}, "", answer.GetFault()
		case answer.GetWoken() != nil:
			continue
		case ExpiredInTransit(c, answer):
			p, f := rereadPage(c, list, answer)
			return p.Reply(), cmp.Or(f.GetCode(), "entries"), f
		}
		p, f := encodeMailbox(c, list.GetAfter(), answer)
		switch {
		case f != nil:
			return rest.Reply{}, "", f
		case !p.empty || !p.end:
			return p.Reply(), "entries", nil
		case p.next <= list.GetAfter(): // the actor should have parked it
			return rest.Reply{}, "", c.Unexpected(rest.Reads)
		}
		list.After = p.next // no stored entry matches the filter
	}
	if c.R.Context().Err() != nil {
		return rest.Reply{}, "gone", nil
	}
	return finalList(c, list)
}

// finalList asks once more, without waiting.
func finalList(c *rest.Call, list *nodepb.List) (rest.Reply, string, *nodepb.Fault) {
	list.Park = nil
	p, f := readPage(c, list)
	switch {
	case f != nil:
		return rest.Reply{}, "", f
	case !p.empty || !p.end:
		return p.Reply(), "entries", nil
	case c.Serving.Err() != nil:
		return rest.Reply{}, "drain", fault.New(fault.Unavailable, "", "the node is shutting down; no entries have arrived")
	default:
		return p.Reply(), "time", nil
	}
}

// Metrics count long polls.
type Metrics struct {
	parked prometheus.Gauge
	polls  *prometheus.CounterVec // by how they ended
}

// NewMetrics makes the metrics and registers them, unless reg is nil.
func NewMetrics(reg prometheus.Registerer) *Metrics {
	return &Metrics{
		parked: promauto.With(reg).NewGauge(prometheus.GaugeOpts{
			Name: "rookery_api_polls_parked", Help: "Long polls that are waiting."}),
		polls: promauto.With(reg).NewCounterVec(prometheus.CounterOpts{
			Name: "rookery_api_polls_total", Help: "Completed long polls, by outcome: entries (the poll returned entries), time (it timed out), gone (the client disconnected), drain (the node was shutting down), full (too many polls) or an error code."}, []string{"end"}),
	}
}
