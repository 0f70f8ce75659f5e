package session

import (
	"testing"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Every page carries running totals. A session reports each dropped entry once, and does
// so again in a further drained if more are dropped while it is connected.
func TestDrainedReportsSkipped(t *testing.T) {
	s := newScene(t, nil)
	s.open()
	s.write(`{"hello":{"token":"good"}}`)
	s.reply(&nodepb.Attached{Session: 5, LastSeq: 9})
	page := func(after, seq, skipped uint64, end bool) {
		s.trace = nil
		s.reply(&nodepb.Page{Session: 5, After: after, End: end, Skipped: skipped, SkippedConfirmed: 2, Entries: []*storepb.Entry{push(t, 0, seq).GetEntry()}})
	}
	page(0, 7, 5, false)
	page(7, 9, 6, true)
	s.expect(`< {"deliver"…`, `< {"drained":{"seq":"9","skipped":"4"}}`)

	s.reply(push(t, 11, 12)) // a gap, so the session pulls
	page(9, 12, 6, true)
	s.expect(`< {"deliver"…`)
	s.reply(push(t, 14, 15))
	page(12, 15, 8, true)
	s.expect(`< {"deliver"…`, `< {"drained":{"seq":"15","skipped":"2"}}`)
}
