package grouplog

import (
	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// SkipTo leaves out the orders up to this one, and records them as a gap.
func (l *Log) SkipTo(o *core.Output, order uint64) {
	if order <= l.Last {
		return
	}
	gap := &storepb.Range{First: l.Last + 1, Last: order}
	l.Gaps, l.Last = append(l.Gaps, gap), order
	o.Put(core.GapRow, string(mailbox.U64(gap.GetFirst())), gap)
	o.Put(mailbox.Mailbox, "", &storepb.MailboxRow{LastSeq: l.Last, LastTime: l.LastTime})
	if l.trimAt == 0 {
		l.Head = order + 1
		o.Put(mailbox.Head, "", &storepb.HeadRow{Head: l.Head})
	}
}

// following returns the next order that is in no gap.
func (l *Log) following(order uint64) uint64 {
	for _, gap := range l.Gaps {
		if gap.GetFirst() == order+1 {
			order = gap.GetLast()
		}
	}
	return order + 1
}

// ReadGaps reads the gaps of a log that ends at last. It costs nothing without a restore.
func ReadGaps(rows actor.Rows, last uint64) ([]*storepb.Range, error) {
	if last < actor.FirstEra.Floor() {
		return nil, nil
	}
	var gaps []*storepb.Range
	err := core.Scan(rows, core.GapRow, nil, nil, func(_ []byte, gap *storepb.Range) error {
		gaps = append(gaps, gap)
		return nil
	})
	return gaps, err
}
