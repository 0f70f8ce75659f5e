package channel

import (
	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/actors/group/grouplog"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Read gives a member's session a page of the log.
func (c *Channel) Read(o *core.Output, m *nodepb.ReadChannel, me *storepb.GroupMemberRow) *nodepb.Fault {
	if c.log.Last < m.GetAfter() && m.GetAfter() <= c.startFloor(o) {
		c.SkipOrders(o) // the subscriber has read what a return to a snapshot has undone
	}
	if m.GetAfter() > c.log.Last {
		return fault.New(fault.InvalidArgument, "", "subscribe.after: it is beyond the last entry of the channel")
	}
	after := max(m.GetAfter(), me.GetJoined()-1)
	q := pageQuery{span: c.span(o, after, c.log.Last), tag: m.GetTag(), removals: c.removals()}
	o.Effect(actor.ReadRows{Conn: m.GetOrigin().GetConn(), Query: q})
	return nil
}

// span is a part of the log. It ends at an order at which the reader's right was checked.
type span struct {
	after, upTo uint64
	now         actor.Tick
}

func (c *Channel) span(o *core.Output, after, upTo uint64) span {
	return span{after: min(upTo, max(after, c.log.Head-1)), upTo: upTo, now: o.Ctx.Tick()}
}

// read returns the entries of the span's first page that have neither expired nor disappeared, and the
// order at which that page ends.
func (s span) read(rows actor.Rows) (entries []*storepb.Entry, upTo uint64, err error) {
	if s.after == s.upTo {
		return nil, s.upTo, nil
	}

	upTo = s.upTo
	count, size := 0, 0
	err = grouplog.ReadRange(rows, s.after, s.upTo, func(e *storepb.Entry) error {
		size += e.SizeVT()
		if full := count >= limits.PageEntries || size > limits.PageBytes; full && count > 0 {
			upTo = min(upTo, e.GetSeq()-1)
			return actor.SkipRest
		}
		count++
		if grouplog.Deliverable(nil, e, s.now) {
			entries = append(entries, e)
		}
		return nil
	})
	return entries, upTo, err
}

type pageQuery struct {
	span
	tag      uint32
	removals uint64
}

// Run implements actor.Query.
func (q pageQuery) Run(rows actor.Rows) (proto.Message, error) {
	entries, upTo, err := q.read(rows)
	return &nodepb.ChannelPage{Tag: q.tag, Entries: entries, UpTo: upTo, Last: q.upTo, Removals: q.removals}, err
}

type updateQuery struct {
	span
	update *nodepb.ChannelUpdate
}

// Run implements actor.Query.
func (q updateQuery) Run(rows actor.Rows) (_ proto.Message, err error) {
	q.update.Entries, q.update.UpTo, err = q.read(rows)
	if q.update.GetUpTo() < q.upTo {
		q.update.Removed = nil // they follow a later page
	}
	return q.update, err
}
