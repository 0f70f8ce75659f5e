package session

import (
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const entryBytes = 16 << 10

// visit is a session that lasts so long, for which the entries after cursor wait, up to
// last. It says how many it was given, and acks none.
func (s *scene) visit(cursor, last uint64, lasts time.Duration) uint64 {
	s.g.Closed(7)
	s.open()
	s.say(`{"hello":{"token":"good"}}`)
	s.told = nil
	s.reply(&nodepb.Attached{Session: 5, Cursor: cursor, LastSeq: last})
	if len(s.told) == 0 {
		s.t.Fatal("without a Pull it never becomes its device's session")
	}
	s.answerPulls(last)
	for range lasts / (100 * time.Millisecond) {
		s.now = s.now.Add(100 * time.Millisecond)
		s.g.Sweep()
		s.g.Flush()
		s.answerPulls(last)
	}
	return s.g.find(7).written - cursor
}

func (s *scene) answerPulls(last uint64) {
	body := &storepb.Entry_Message{Message: &storepb.Message{From: "bob", Peer: "bob", Payload: make([]byte, entryBytes)}}
	for len(s.told) > 0 {
		pull, ok := pop(&s.told).(*nodepb.Pull)
		if !ok {
			continue
		}
		upTo := min(last, pull.GetAfter()+uint64(max(1, pull.GetMaxBytes()/entryBytes)))
		page := &nodepb.Page{Session: 5, After: pull.GetAfter(), End: upTo == last}
		for seq := pull.GetAfter() + 1; seq <= upTo; seq++ {
			page.Entries = append(page.Entries, &storepb.Entry{Seq: seq, Body: body})
		}
		s.g.Deliver(7, page)
		s.g.Flush()
		s.trace = nil
	}
}

func TestBacklogThatIsNeverAckedIsPaced(t *testing.T) {
	const backlog = 2 * limits.RedeliveryStart / entryBytes
	s := newScene(t, nil)
	for i := range 1 + limits.RedeliveryBurst/limits.RedeliveryStart {
		if given := s.visit(0, backlog, 0); given != backlog {
			t.Fatalf("session %d is within the burst, and was given %d of %d", i, given, backlog)
		}
	}
	var given uint64
	for range 50 {
		given += s.visit(0, backlog, 200*time.Millisecond)
	}
	if want := uint64(10 * limits.Redelivery / entryBytes); given < want-2 || given > want+2 {
		t.Errorf("%d entries in 10 s, want %d", given, want)
	}
	if s.g.sessions[7].resting {
		t.Error("its acks are not read")
	}
	if given := s.visit(backlog, 2*backlog, 0); given != backlog {
		t.Errorf("of entries that are new it is given %d of %d at once", given, backlog)
	}
	if given := s.visit(backlog, 2*backlog, (limits.RedeliveryStart/limits.Redelivery+1)*time.Second); given != backlog {
		t.Errorf("a session that lasts is given %d of %d", given, backlog)
	}
}

// As one does that acks by REST, or resumes a stream of events.
func TestDeviceThatGetsOnIsNotPaced(t *testing.T) {
	const step = limits.PageBytes / entryBytes
	s := newScene(t, nil)
	for i := range uint64(24) {
		if given := s.visit(i*step, (i+1)*step+1, 0); given != step+1 {
			t.Fatalf("session %d was given %d of %d", i, given, step+1)
		}
	}
}

func TestWhatWasWrittenIsKeptForAWhile(t *testing.T) {
	s := newScene(t, nil)
	s.visit(0, 3, 5*time.Second) // in which it falls asleep
	s.g.Closed(7)
	const refill = limits.RedeliveryBurst / limits.Redelivery * time.Second
	s.now = s.now.Add(refill - time.Second)
	s.g.Sweep()
	if a := s.g.allowances[owner{"alice", 1}]; a == nil || a.again.upTo != 3 {
		t.Errorf("before its rate is whole: %+v", a)
	}
	s.now = s.now.Add(refillMax)
	if s.g.Sweep(); len(s.g.allowances) > 0 {
		t.Error("it is never forgotten")
	}
}

// Where a stream is to begin is the client's word until it is attached.
func TestRefusedStreamWasWrittenNothing(t *testing.T) {
	s := newScene(t, nil)
	s.open()
	s.say(`{"hello":{"token":"good"}}`)
	s.g.find(7).written = 999
	s.g.Closed(7)
	if a := s.g.allowances[owner{"alice", 1}]; a != nil && a.again.upTo != 0 {
		t.Errorf("entries up to %d count as written", a.again.upTo)
	}
}
