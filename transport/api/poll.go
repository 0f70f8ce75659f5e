package api

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/rookery-im/rookery/internal/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// poll is a list request that waits until an entry is stored or the time is up. It is
// parked at the user's actor, whose Woken is only a hint to ask again. The response always
// comes from a later list request, and one more is made when the time is up. So nothing is
// shown before it is durable, and a lost hint only costs time.
func (a *messagesAPI) poll(c *call, list *nodepb.List, wait time.Duration) (reply, *nodepb.Fault) {
	select {
	case a.Polls <- struct{}{}:
		defer func() { <-a.Polls }()
	default:
		a.Metrics.polls.WithLabelValues("full").Inc()
		return reply{}, fault.New(fault.Unavailable, "", "too many long polls on this node; omit wait, or try another node")
	}
	c.beginWait()
	a.Metrics.parked.Inc()
	defer a.Metrics.parked.Dec()

	// The poll ends when the token expires.
	if !c.until.IsZero() {
		wait = min(wait, c.until.Sub(c.Now()))
	}
	ctx, cancel := context.WithTimeout(c.r.Context(), wait)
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
func await(ctx context.Context, c *call, list *nodepb.List) (reply, string, *nodepb.Fault) {
	list.Park = &nodepb.Park{}
	for ctx.Err() == nil {
		q := c.ownRequest()
		q.Body = &nodepb.Ask_List{List: list}
		answer, err := c.Backend.Ask(ctx, q)
		switch {
		case err != nil && ctx.Err() != nil:
			continue
		case err != nil:
			c.Log.Warn("a user's actor did not answer in time", "route", c.r.Pattern, "err", err)
			return reply{}, "", fault.New(fault.Unavailable, "", "no answer in time")
		case answer.GetFault() != nil:
			return reply{}, "", answer.GetFault()
		case answer.GetWoken() != nil:
			continue
		}
		p, f := encodePage(c, list.GetAfter(), answer)
		switch {
		case f != nil:
			return reply{}, "", f
		case !p.empty || !p.end:
			return p.reply(), "entries", nil
		case p.next <= list.GetAfter(): // the actor should have parked it
			return reply{}, "", c.unexpected(reads)
		}
		list.After = p.next // no stored entry matches the filter
	}
	if c.r.Context().Err() != nil {
		return reply{}, "gone", nil
	}
	return finalList(c, list)
}

// finalList asks once more, without waiting.
func finalList(c *call, list *nodepb.List) (reply, string, *nodepb.Fault) {
	list.Park = nil
	p, f := readPage(c, list)
	switch {
	case f != nil:
		return reply{}, "", f
	case !p.empty || !p.end:
		return p.reply(), "entries", nil
	case c.Serving.Err() != nil:
		return reply{}, "drain", fault.New(fault.Unavailable, "", "the node is shutting down; no entries have arrived")
	default:
		return p.reply(), "time", nil
	}
}

// pollMetrics count long polls.
type pollMetrics struct {
	parked prometheus.Gauge
	polls  *prometheus.CounterVec // by how they ended
}

// newPollMetrics makes the metrics and registers them, unless reg is nil.
func newPollMetrics(reg prometheus.Registerer) *pollMetrics {
	return &pollMetrics{
		parked: promauto.With(reg).NewGauge(prometheus.GaugeOpts{
			Name: "rookery_api_polls_parked", Help: "Long polls that are waiting."}),
		polls: promauto.With(reg).NewCounterVec(prometheus.CounterOpts{
			Name: "rookery_api_polls_total", Help: "Long polls, by how they ended: entries, time, gone, drain, full or the error's code."}, []string{"end"}),
	}
}
