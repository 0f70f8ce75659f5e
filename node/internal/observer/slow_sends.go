package observer

import (
	"context"
	"log/slog"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/placement"
	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/slowsend"
)

// LogSlowSends logs the line "slow sends" for each second that had a slow send, until ctx is done.
func (o *Observer) LogSlowSends(ctx context.Context, log *slog.Logger) {
	for {
		select {
		case <-o.cfg.SlowSends.Noted():
		case <-ctx.Done():
			return
		}
		select {
		case <-time.After(limits.SlowSendsEvery):
		case <-ctx.Done():
			return
		}

		slowest, count := o.cfg.SlowSends.Take()
		if view := o.cfg.View(); view != nil {
			log.Warn("slow sends", append([]any{"count", count}, o.describeSend(ctx, view, slowest)...)...)
		}
	}
}

// describeSend returns the attributes of the log line. They identify no user, because operators
// attach the line to bug reports.
func (o *Observer) describeSend(ctx context.Context, view *control.View, s slowsend.Send) []any {
	ctx, cancel := context.WithTimeout(ctx, limits.SlowSendsAnswer)
	defer cancel()
	var sender leg
	var asking sync.WaitGroup
	via := "websocket"
	if s.From != "" {
		via = "rest"
		asking.Go(func() { sender = o.fetchLeg(ctx, view, s.From, s.Began) })
	}
	recipient := o.fetchLeg(ctx, view, s.To, s.Began)
	asking.Wait()

	e := explainSend(s, o.cfg.SlowSends.Waits(OwnStalls, "", s.Began, time.Now()), sender, recipient)
	attrs := []any{"slowest", s.Took().Round(time.Millisecond), "cause", string(e.Cause)}
	for _, part := range slowsend.Parts {
		attrs = append(attrs, string(part), e.Times[part].Round(time.Millisecond))
	}
	self, _ := view.Node(o.cfg.Node)
	attrs = append(attrs, "shard", e.Shard)
	attrs = appendNodes(attrs, "leader", []uint16{e.Leader})
	attrs = appendNodes(attrs, "peer", slices.DeleteFunc(e.Peers[:], func(n uint16) bool { return n == self.Number }))
	attrs = appendNodes(attrs, "unanswered", slices.Concat(sender.Unanswered, recipient.Unanswered))
	if s.Retried {
		attrs = append(attrs, "retried", true)
	}

	to := "user"
	if frames.IsGroup(s.To) {
		to = "group"
	}
	return append(attrs, "outcome", s.Outcome, "to", to, "via", via)
}

// appendNodes adds an attribute that lists node numbers, unless all the numbers are 0.
func appendNodes(attrs []any, key string, numbers []uint16) []any {
	var texts []string
	for _, n := range distinct(numbers) {
		texts = append(texts, strconv.Itoa(int(n)))
	}
	if texts == nil {
		return attrs
	}
	return append(attrs, key, strings.Join(texts, ","))
}

// distinct returns node numbers in order, without repeats and without 0.
func distinct(numbers []uint16) []uint16 {
	return slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(numbers))), func(n uint16) bool { return n == 0 })
}

// fetchLeg collects the waits of an actor since the given time. It asks every replica, because
// the leader may have changed during the send.
func (o *Observer) fetchLeg(ctx context.Context, view *control.View, actor string, since time.Time) (leg leg) {
	leg.Shard = placement.ShardOf(actor, view.Shards)
	leg.succession = o.cfg.Succession(ctx, leg.Shard)
	leg.Leader = leg.succession.Leader
	nodes := distinct(slices.Concat(view.Of(leg.Shard), []uint16{leg.Leader}))

	answers := make([]answer[[]slowsend.Wait], len(nodes))
	var asking sync.WaitGroup
	for i, number := range nodes {
		m, _ := view.Member(number)
		asking.Go(func() { answers[i].value, answers[i].err = o.fetchWaits(ctx, m, actor, time.Since(since)) })
	}
	asking.Wait()

	for i, a := range answers {
		if leg.Waits = append(leg.Waits, a.value...); a.err != nil {
			leg.Unanswered = append(leg.Unanswered, nodes[i])
		}
	}
	return leg
}

// fetchWaits returns a member's recent waits, going back by the duration `period`. It converts their times to this
// node's clock.
func (o *Observer) fetchWaits(ctx context.Context, m control.Member, actor string, period time.Duration) (_ []slowsend.Wait, err error) {
	var r waitsReport
	if period += limits.SlowSendsAnswer; m.Node == o.cfg.Node {
		r, err = o.reportWaits(actor, period)
	} else {
		query := url.Values{"id": {actor}, "for": {period.String()}}
		r, err = get[waitsReport](ctx, remote{m.Node, o.cfg.Call}, "/actors/waits?"+query.Encode())
	}

	offset := time.Since(r.Now)
	for i := range r.Waits {
		w := &r.Waits[i]
		w.Node, w.Began, w.Ended = m.Number, w.Began.Add(offset), w.Ended.Add(offset)
	}
	return r.Waits, err
}

// waitsReport is a node's response to GET /actors/waits.
type waitsReport struct {
	Now   time.Time       `json:"now"` // the responding node's time, used to correct for clock skew
	Waits []slowsend.Wait `json:"waits"`
}

func (o *Observer) reportWaits(actor string, period time.Duration) (waitsReport, error) {
	view, now := o.cfg.View(), time.Now()
	if view == nil {
		return waitsReport{}, errNoCluster
	}
	return waitsReport{now, o.cfg.SlowSends.Waits(placement.ShardOf(actor, view.Shards), actor, now.Add(-period), now)}, nil
}
