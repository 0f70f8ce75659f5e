package group

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/branch"
	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/actors/group/grouplog"
	"github.com/rookery-im/rookery/internal/domain/limits"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// fanout copies a group's log to its branches.
type fanout struct {
	cursors []*cursor
	// saveAt is when to store cursors that have moved, or 0. An old stored cursor only
	// causes a repeated transfer. New and ended cursors are stored at once.
	saveAt uint64
}

// cursor is the progress of one shard's branch.
type cursor struct {
	shard   uint32
	acked   uint64
	until   uint64 // the order at which the shard's last member left, or 0
	retryAt uint64 // set while a transfer is in flight
}

// target is the last order that the branch needs.
func (c *cursor) target(last uint64) uint64 { return cmp.Or(c.until, last) }

func (f *fanout) load(rows actor.Rows) error {
	row, err := core.Get[storepb.FanoutRow](rows, core.FanoutRow, nil)
	all := make([]cursor, len(row.GetCursors()))
	f.cursors = slices.Grow(f.cursors, len(all))
	for i, c := range row.GetCursors() {
		all[i] = cursor{shard: c.GetShard(), acked: c.GetAcked(), until: c.GetUntil()}
		f.cursors = append(f.cursors, &all[i])
	}
	return err
}

// resume schedules the transfers that were unfinished when the cursors were stored.
func (f *fanout) resume(last uint64) {
	for _, c := range f.cursors {
		if c.acked < c.target(last) {
			c.retryAt = core.AtOnce
		}
	}
}

// hurry makes every wait end now, since the clock may have been set back.
func (f *fanout) hurry() {
	f.saveAt = min(f.saveAt, core.AtOnce)
	for _, c := range f.cursors {
		c.retryAt = min(c.retryAt, core.AtOnce)
	}
}

// save stores the cursors.
func (f *fanout) save(o *core.Output) {
	all := make([]storepb.FanoutCursor, len(f.cursors))
	row := &storepb.FanoutRow{Cursors: make([]*storepb.FanoutCursor, len(all))}
	for i, c := range f.cursors {
		all[i] = storepb.FanoutCursor{Shard: c.shard, Acked: c.acked, Until: c.until}
		row.Cursors[i] = &all[i]
	}
	o.Put(core.FanoutRow, "", row)
	f.saveAt = 0
}

func (f *fanout) find(shard uint32) *cursor {
	if i := slices.IndexFunc(f.cursors, func(c *cursor) bool { return c.shard == shard }); i >= 0 {
		return f.cursors[i]
	}
	return nil
}

// include makes a shard receive the entries after an order. The caller saves.
func (f *fanout) include(shard uint32, after uint64) {
	if c := f.find(shard); c != nil {
		c.until = 0
		return
	}
	f.cursors = append(f.cursors, &cursor{shard: shard, acked: after})
}

// end gives every branch the entries up to an order, and no more.
func (f *fanout) end(o *core.Output, order uint64) {
	for _, c := range f.cursors {
		c.until = cmp.Or(c.until, order)
	}
	f.save(o)
}

// Publish starts a transfer to each branch that is behind and has none in flight. The branches that
// lack only the new entry e share it, if it is a message: an event refers to rows that may change.
func (f *fanout) Publish(o *core.Output, e *storepb.Entry) {
	to, entries := branch.ID(o.ID), []*storepb.Entry{e}
	for _, c := range f.cursors {
		switch {
		case c.retryAt != 0:
		case c.acked+1 == e.GetSeq() && c.until == 0 && e.GetMessage() != nil:
			c.retryAt = o.Ctx.Now + core.Millis(limits.FanoutRetry)
			o.Effect(actor.Post{Shard: c.shard, Step: c.step(to, entries)})
		default:
			c.transfer(o, e.GetSeq())
		}
	}
}

// step gives the branch the entries after those that it has acked, in one allocation.
func (c *cursor) step(to string, entries []*storepb.Entry) *storepb.Step {
	var x struct {
		step   storepb.Step
		body   storepb.Step_Fanout
		fanout storepb.Fanout
	}
	x.step.To, x.step.Body, x.body.Fanout = to, &x.body, &x.fanout
	x.fanout.Shard, x.fanout.After, x.fanout.Entries = c.shard, c.acked, entries
	return &x.step
}

func (c *cursor) transfer(o *core.Output, last uint64) {
	c.retryAt = 0
	if c.acked < c.target(last) {
		c.retryAt = o.Ctx.Now + core.Millis(limits.FanoutRetry)
		q := transfer{group: o.ID, shard: c.shard, after: c.acked, upTo: c.target(last)}
		o.Effect(actor.Post{Shard: c.shard, Query: q})
	}
}

// acked moves a cursor, and starts the next transfer.
func (f *fanout) acked(o *core.Output, ack *storepb.FanoutAck, last uint64) {
	c := f.find(ack.GetShard())
	if c == nil || ack.GetOrder() <= c.acked {
		return
	}
	c.acked = ack.GetOrder()
	c.transfer(o, last)
	if c.until != 0 && c.acked >= c.until {
		f.cursors = slices.DeleteFunc(f.cursors, func(other *cursor) bool { return other == c })
		f.save(o)
	} else if f.saveAt == 0 {
		f.saveAt = o.Ctx.Now + core.Millis(limits.BookkeepingDelay)
	}
}

// tick repeats the transfers that are overdue, and stores the cursors when that is due.
func (f *fanout) tick(o *core.Output, last uint64) {
	for _, c := range f.cursors {
		if core.Due(c.retryAt, o.Ctx.Now) {
			c.transfer(o, last)
		}
	}
	if core.Due(f.saveAt, o.Ctx.Now) {
		f.save(o)
	}
}

func (f *fanout) deadline() uint64 {
	at := f.saveAt
	for _, c := range f.cursors {
		at = core.Earliest(at, c.retryAt)
	}
	return at
}

// lowest is the order up to which every branch has the log.
func (f *fanout) lowest(last uint64) uint64 {
	for _, c := range f.cursors {
		last = min(last, c.acked)
	}
	return last
}

// transfer reads the next entries for one branch, once they are durable.
type transfer struct {
	group       string
	shard       uint32
	after, upTo uint64
}

// Run implements actor.Query.
func (q transfer) Run(rows actor.Rows) (proto.Message, error) {
	out, size := &storepb.Fanout{Shard: q.shard, After: q.after}, 0
	err := grouplog.ReadRange(rows, q.after, q.upTo, func(e *storepb.Entry) error {
		out.Entries, size = append(out.Entries, e), size+e.SizeVT()
		if len(out.Entries) == limits.FanoutEntries || size >= limits.PageBytes {
			return actor.SkipRest
		}
		return nil
	})
	return &storepb.Step{To: branch.ID(q.group), Body: &storepb.Step_Fanout{Fanout: out}}, err
}

// includeFormer sends one entry to shards that may have no member left. Their branches keep what
// former members have not acked.
func (f *fanout) includeFormer(o *core.Output, shards []uint32, order uint64) {
	for _, shard := range shards {
		if c := f.find(shard); c == nil {
			f.cursors = append(f.cursors, &cursor{shard: shard, acked: order - 1, until: order})
		} else if c.until != 0 {
			c.until = order
		}
	}
	if len(shards) > 0 {
		f.save(o)
	}
}
