package branch

import (
	"fmt"
	"maps"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/actors/group/grouplog"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Split divides the rows of one branch among the new shards of its members.
type Split struct {
	shardOf func(string) uint32
	after   map[uint32]uint64 // by new shard: no member there needs the log up to this order
}

// NewSplit reads the members of a branch, and their watermarks.
func NewSplit(group string, rows actor.Rows, shardOf func(string) uint32) (*Split, error) {
	s := &Split{shardOf: shardOf, after: map[uint32]uint64{}}
	return s, core.Scan(rows, core.MemberRow, nil, nil, func(name []byte, m *storepb.BranchMemberRow) error {
		user := string(name)
		w, _, _ := readWatermark(rows.Local(user), group) // a member whose row is damaged keeps all entries
		done := w.Done
		if spans := m.GetSpans(); len(spans) > 0 {
			done = max(done, spans[0].GetFirst()-1)
		}
		if other, ok := s.after[shardOf(user)]; !ok || done < other {
			s.after[shardOf(user)] = done
		}
		return nil
	})
}

// Shards returns the new shards that get a member, in order.
func (s *Split) Shards() []uint32 { return slices.Sorted(maps.Keys(s.after)) }

// Takers returns the new shards that get a row as it is. Finish makes the other rows.
func (s *Split) Takers(kind mailbox.Kind, suffix []byte) ([]uint32, error) {
	switch kind {
	case core.MemberRow:
		return []uint32{s.shardOf(string(suffix))}, nil
	case mailbox.Entry:
		isDone := func(shard uint32) bool { return string(suffix) <= string(mailbox.U64(s.after[shard])) }
		return slices.DeleteFunc(s.Shards(), isDone), nil
	case mailbox.Mailbox, mailbox.Head, core.GapRow, core.ExpiryRow:
		return nil, nil
	}
	return nil, fmt.Errorf("a branch has a row of the unknown kind %q", rune(kind))
}

// Finish completes a branch that has taken rows from the old branches in parts. It returns
// the rows of its counters, and of the gaps between its entries.
func Finish(group string, rows actor.Rows, parts []actor.Rows) ([]*storepb.Mutation, error) {
	var l grouplog.Log
	var last uint64
	for _, part := range parts {
		counters, err := grouplog.ReadCounters(part)
		if err != nil {
			return nil, err
		}
		last, l.LastTime = max(last, counters.GetLastSeq()), max(l.LastTime, counters.GetLastTime())
	}
	o := &core.Output{ID: ID(group)}
	err := grouplog.ReadAfter(rows, 0, func(e *storepb.Entry) error {
		l.SkipTo(o, e.GetSeq()-1)
		l.Added(o, e)
		return nil
	})
	l.SkipTo(o, last)
	o.Put(mailbox.Mailbox, "", &storepb.MailboxRow{LastSeq: l.Last, LastTime: l.LastTime})
	return o.Mutations, err
}
