package user

import (
	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/invariant"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// skippedRow has a device as its key, and a SkippedRow as its value.
//
// Every page carries the device's counts. The device is told again on each connection,
// until it names a seq that it can only have reached after it was told.
const skippedRow mailbox.Kind = 'k'

func hadTwoDevices(a *storepb.AccountRow) bool { return a.GetLastDevice() >= 2 }

// skipped returns a device's counts, or nil if nothing was ever dropped for it.
func (s *State) skipped(d *device) *storepb.SkippedRow {
	if s.rowCount(skippedRow) == 0 {
		return nil
	}
	value, ok := s.row(skippedRow, devicePrefix(d.number()))
	if !ok {
		return nil
	}
	row := &storepb.SkippedRow{}
	err := row.UnmarshalVT(value)
	invariant.Check(err == nil, "user: skipped row: %v", err)
	return row
}

// countSkipped counts the entries that the device waits for, among those at the positions. A
// blocked user's do not count, because the device would show that it has missed messages.
func (t *stepper) countSkipped(d *device, positions []int) {
	var n, last uint64
	for _, i := range positions {
		if it := &t.index[i]; it.seq > d.acked() && d.gets(it) && !it.wrapped {
			n, last = n+1, it.seq
		}
	}
	if n == 0 {
		return
	}
	row := t.skipped(d)
	if row == nil {
		row = &storepb.SkippedRow{}
	}
	row.Total, row.Last = row.GetTotal()+n, max(row.GetLast(), last)
	t.setRow(skippedRow, devicePrefix(d.number()), row)
}

// tellSkipped returns the counts for a page, and notes that the device will have seen them
// when it reaches the seq that at returns. A new session is told again, at its own seq.
func (t *stepper) tellSkipped(d *device, newSession bool, at func() uint64) *storepb.SkippedRow {
	row := t.skipped(d)
	if row.GetTold() < row.GetTotal() || newSession && row.GetConfirmed() < row.GetTotal() {
		row.Told, row.ToldAt = row.GetTotal(), at()
		t.setRow(skippedRow, devicePrefix(d.number()), row)
	}
	return row
}

// lastFor returns the seq of the newest entry that waits for the device, or else its cursor.
func (s *State) lastFor(d *device) uint64 {
	for i := len(s.index) - 1; i >= 0 && s.index[i].seq > d.acked(); i-- {
		if d.gets(&s.index[i]) {
			return s.index[i].seq
		}
	}
	return d.acked()
}

// confirmSkipped records that a device has received everything up to seq.
func (t *stepper) confirmSkipped(d *device, seq uint64) {
	row := t.skipped(d)
	if row.GetConfirmed() == row.GetTotal() || seq < row.GetToldAt() {
		return
	}
	if seq >= row.GetLast() {
		// No page has left out the entries that are not told yet, so the device
		// received them before they were dropped.
		row.Told = row.GetTotal()
	}
	if row.GetConfirmed() < row.GetTold() {
		row.Confirmed = row.GetTold()
		t.setRow(skippedRow, devicePrefix(d.number()), row)
	}
}

// readSkipped reads a device's total from the store.
func readSkipped(rows actor.Rows, device uint32) (uint64, error) {
	var row storepb.SkippedRow
	value, ok, err := rows.Get(byte(skippedRow), mailbox.U32(device))
	if ok {
		err = row.UnmarshalVT(value)
	}
	return row.GetTotal(), err
}
