package session

import (
	"fmt"
	"slices"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Sessions with long backlogs take turns. Neither a closed session nor an unanswered pull stops
// the others.
func TestBacklogsTakeTurns(t *testing.T) {
	s := newScene(t, nil)
	connect := func(conn, backlog uint64) {
		x := &session{conn: conn, enc: frames.JSON, state: attached, user: fmt.Sprint("u", conn), device: 1, number: 5, backlog: backlog}
		s.g.table.add(x)
		s.g.delivery.pull(x)
	}
	answer := func(conn uint64) {
		s.g.Deliver(conn, &nodepb.Page{Session: 5, Entries: []*storepb.Entry{push(t, 0, 1).GetEntry()}})
	}
	expectPulls := func(entries uint32, want ...uint64) {
		t.Helper()
		s.g.Flush()
		var got []uint64
		for _, m := range s.told {
			if pull, ok := m.(*nodepb.Pull); ok {
				got = append(got, pull.GetOrigin().GetConn())
				if pull.GetMaxEntries() != entries {
					t.Fatalf("%v, want %d entries", pull, entries)
				}
			}
		}
		if s.told = nil; !slices.Equal(got, want) {
			t.Fatalf("pulls of %v, want %v", got, want)
		}
	}

	for i := range uint64(limits.PulledEntries / limits.PageEntries) {
		connect(1000+i, 0) // an empty mailbox takes no space
		connect(100+i, 5000)
		expectPulls(limits.PageEntries, 1000+i, 100+i)
	}
	for conn := uint64(1); conn <= 3; conn++ {
		connect(conn, 5000)
		answer(conn)
	}
	expectPulls(limits.ShortPageEntries, 1, 2, 3)
	s.g.Closed(1)
	answer(100)
	expectPulls(limits.PageEntries, 2)
	s.g.Sweep()
	expectPulls(limits.PageEntries, 3, 100)
}
