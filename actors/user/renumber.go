package user

import (
	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// renumber gives the stored entries the next seqs, and changes the rows that point into the
// mailbox to match. The index keeps the old seqs, so the user must be loaded again afterwards.
func (t *stepper) renumber(rows actor.Rows) error {
	base := t.lastSeq
	moved := func(seq uint64) uint64 { return base + uint64(t.after(seq)) }
	for _, it := range t.index {
		e, err := getRow[storepb.Entry](rows, mailbox.Entry, mailbox.U64(it.seq))
		if err != nil {
			return err
		}
		e.Seq = t.nextSeq()
		t.put(mailbox.Entry, mailbox.U64(it.seq), nil)
		t.put(mailbox.Entry, mailbox.U64(e.GetSeq()), e)
		if r := e.GetReceipt(); r != nil {
			if err := t.renumberReceipt(rows, r, e.GetSeq()); err != nil {
				return err
			}
		}
	}
	t.put(mailbox.Head, nil, &storepb.HeadRow{Head: base + 1})
	for _, d := range t.devices {
		row, key := proto.CloneOf(d.row), mailbox.U32(d.number())
		row.Start, row.Hidden = moved(d.start), nil
		for _, r := range d.hidden() {
			if first, last := moved(r.GetFirst()-1)+1, moved(r.GetLast()); first <= last {
				row.Hidden = append(row.Hidden, &storepb.Range{First: first, Last: last})
			}
		}
		t.put(mailbox.Device, key, row)
		t.put(mailbox.Cursor, key, &storepb.Cursor{Device: d.number(), Seq: moved(d.cursor)})
		if skipped := t.skipped(d); skipped.GetConfirmed() < skipped.GetTotal() {
			// The device is told again. No cursor that it has now may confirm the count.
			skipped.Told, skipped.Last = skipped.GetConfirmed(), t.lastSeq+1
			t.setRow(skippedRow, string(key), skipped)
		}
	}
	return nil
}

// renumberReceipt lets the next receipt of a conversation replace the one that now has this seq.
func (t *stepper) renumberReceipt(rows actor.Rows, r *storepb.Receipt, seq uint64) error {
	key := append(mailbox.Peer(r.GetPeer()), r.GetBy()...)
	row, err := getRow[storepb.ReceiptRow](rows, mailbox.Receipt, key)
	if err != nil || row == nil {
		return err
	}
	if c := t.conv(r.GetPeer()); r.GetBy() == c.peer && row.GetSeq() <= c.since { // it stays a former owner's
		c.since = seq
		t.progress(nil, nil, c.peer)
	}
	row.Seq = seq
	t.put(mailbox.Receipt, key, row)
	return nil
}
