package user

import (
	"testing"
	"time"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// A start skips seqs once. An empty mailbox moves its head with them, so that no read scans the gap.
func TestStartSkipsSeqsOnce(t *testing.T) {
	w := populatedWorld(t)
	w.clock(time.Minute)
	w.restart()
	w.started = w.now
	before := w.state("alice").index.lastSeq
	bob := w.attach("bob", 1, 0, 0)
	w.settle()
	for _, id := range []string{"E", "F"} {
		w.send(bob, &nodepb.Send{To: "alice", Id: messageID(id), Payload: []byte("x")})
		w.settle()
	}
	w.done()
	ix := &w.state("alice").index
	if first := ix.items[len(ix.items)-2].seq; first < before+60_000 || ix.lastSeq != first+1 {
		t.Errorf("after seq %d came %d and %d", before, first, ix.lastSeq)
	}

	w.ask(&nodepb.Ask{User: "alice", Asker: "alice", Device: 1, Body: &nodepb.Ask_AckUpTo{AckUpTo: &nodepb.AckUpTo{Seq: ix.lastSeq}}})
	w.done()
	w.clock(time.Minute)
	w.started = w.now
	w.send(bob, &nodepb.Send{To: "alice", Id: messageID("G"), Payload: []byte("x")})
	w.done()
	if ix := &w.state("alice").index; ix.head != ix.lastSeq {
		t.Errorf("the only entry has seq %d, and the head is %d", ix.lastSeq, ix.head)
	}
}
