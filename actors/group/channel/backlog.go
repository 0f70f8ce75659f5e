package channel

import (
	"encoding/binary"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/actors/group/grouplog"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// backlog serves the leavers who may need more removals than the channel has in memory. Each has one
// core.BacklogRow. Ticks read the log for one leaver after the other, and relay its removals in order.
type backlog struct {
	pending bool // there may be a row

	// The store may lack the latest progress, so the backlog remembers it.
	from []byte // the rows before this key are finished
	told uint64 // the order up to which the first unfinished row is served
}

func (b *backlog) load(rows actor.Rows) error {
	return rows.Scan(byte(core.BacklogRow), nil, nil, func(_, _ []byte) error {
		b.pending = true
		return actor.SkipRest
	})
}

// addBacklog must follow the deletion of a subscriber's row. The deletion raises ChannelRow.changes, so each new key is higher than the last.
func (c *Channel) addBacklog(o *core.Output, m *storepb.GroupMemberRow) {
	key := string(mailbox.U64(c.subscribers.counters.GetChanges())) + string(mailbox.U64(c.log.Last))
	o.Put(core.BacklogRow, key, &storepb.GroupMemberRow{Member: m.GetMember(), Joined: m.GetJoined()})
	c.former.backlog.pending = true
}

// tellNext relays more removals to the first leaver whose row is unfinished. complete says whether the store has every row.
func (b *backlog) tellNext(o *core.Output, log *grouplog.Log, complete bool) error {
	var key []byte
	var leaver *storepb.GroupMemberRow
	err := core.Scan(o.Ctx.Rows, core.BacklogRow, nil, b.from, func(suffix []byte, row *storepb.GroupMemberRow) error {
		key, leaver = slices.Clone(suffix), row
		return actor.SkipRest
	})
	if err != nil {
		return err
	}
	if leaver == nil {
		b.pending = !complete
		return nil
	}

	after, last := max(b.told, leaver.GetJoined()-1, log.Head-1), binary.BigEndian.Uint64(key[8:])
	if b.told, err = relayPart(o, leaver.GetMember(), after, last); err != nil {
		return err
	}

	if b.told < last {
		leaver.Joined = b.told + 1
		o.Put(core.BacklogRow, string(key), leaver)
	} else {
		o.Put(core.BacklogRow, string(key), nil)
		b.from, b.told = append(key, 0), 0
	}
	return nil
}

// relayPart relays the removals in a bounded part of the orders (after, last], and returns where that part ends.
func relayPart(o *core.Output, to *storepb.GroupMember, after, last uint64) (upTo uint64, err error) {
	upTo = last
	budget, relayed := grouplog.StepBudget(), 0
	err = grouplog.ReadRange(o.Ctx.Rows, after, last, func(e *storepb.Entry) error {
		if entry := forMailbox(e); entry != nil {
			relayRemoval(o, entry, to)
			relayed++
		}
		budget.Spend(e)
		if budget.Spent() || relayed == limits.ChannelErase {
			upTo = e.GetSeq()
			return actor.SkipRest
		}
		return nil
	})
	return upTo, err
}
