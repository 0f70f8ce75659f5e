package host

import (
	"encoding/binary"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// behind is a talk on a node that is behind, in which Bob has acked two messages, one by one.
func behind(t *testing.T) (*talk, *System) {
	w := newTalk(t)
	y := w.shards[2].cfg.System
	y.Behind(w.now)
	for seq := uint64(2); seq <= 3; seq++ {
		w.send()
		w.trace.Reset()
		w.ack(w.bob, seq)
		w.settle()
		w.expect(``)
	}
	return w, y
}

const bothAcked = `
	tell 2>1
	-- shard 1: committed append alice/2
	10 < push 2 after 1 ""
	told 2>1
	-- shard 2: committed delete bob2/[2 3]
`

// Nothing follows from acks until the node has time, and then once for both.
func TestAcksWaitWhileTheNodeIsBehind(t *testing.T) {
	w, y := behind(t)
	if !y.Backlog() {
		t.Error("the loop would not know of it")
	}
	y.CatchUp(w.now)
	w.after(200 * time.Millisecond)
	w.expect(bothAcked)
	if y.Backlog() {
		t.Error("the loop would never sleep")
	}
}

func TestAcksDoNotWaitForEver(t *testing.T) {
	w, y := behind(t)
	w.now += uint64(limits.AckBacklog.Milliseconds()) - 1
	y.Behind(w.now)
	w.expect(``)
	y.Behind(w.now + 1)
	w.after(200 * time.Millisecond)
	w.expect(bothAcked)
}

// Where a round has looked at as many as it may, the loop does not sleep on those that are left.
func TestOverdueAcksThatAreLeft(t *testing.T) {
	w, y := behind(t)
	if y.backlog.look(w.now, -overdueMost); y.Overdue() {
		t.Error("the loop would not sleep while an ack has time")
	}
	w.now += uint64(limits.AckBacklog.Milliseconds())
	if y.backlog.look(w.now, -overdueMost); !y.Overdue() {
		t.Error("the loop would sleep on it")
	}
	if y.Behind(w.now); y.Overdue() || y.Backlog() {
		t.Error("the loop would never sleep")
	}
}

// A device that comes back is not given what it has acked, nor does its actor rest on the ack.
func TestOwnUserDoesNotPassAKeptAck(t *testing.T) {
	w, y := behind(t)
	s := w.shards[2]
	if s.hibernate(s.lives[s.rows.at(s.rows.find("bob2")).live]) {
		t.Error("the actor rests, and its ack is lost")
	}
	w.attach("bob2", 21)
	y.CatchUp(w.now)
	w.expect(`
		-- shard 2: committed delete bob2/[2 3], out 1#1
		step 2>1 #1
		21 < attached, session 1.2, last 3
		-- shard 2: read confirmed
		20 < *nodepb.Kick
		21 < page after 0 up to 0: []
	`)
}

// The word that an older ack's receipt is durable takes in that ack alone: of the newer one
// the sender has heard nothing, and it would need the outbox.
func TestKeptAckBehindALateOne(t *testing.T) {
	w := newTalk(t)
	y := w.shards[2].cfg.System
	w.send()
	w.send()
	w.ack(w.bob, 2)
	y.Behind(w.now)
	w.ack(w.bob, 3)
	w.trace.Reset()
	w.after(200 * time.Millisecond)
	y.CatchUp(w.now)
	w.after(200 * time.Millisecond)
	w.expect(`
		-- shard 1: committed append alice/2
		10 < push 2 after 1 ""
		told 2>1
		-- shard 2: committed delete bob2/[2]
		tell 2>1
		-- shard 1: committed append alice/3
		10 < push 3 after 2 ""
		told 2>1
		-- shard 2: committed delete bob2/[3]
	`)
}

// What a device has acked fills no mailbox.
func TestKeptAcksLeaveRoom(t *testing.T) {
	w, _ := behind(t)
	payload := make([]byte, limits.Payload)
	for range limits.MailboxBytes / limits.SenderShare / limits.Payload {
		w.trace.Reset()
		w.numbers++
		w.tell("bob2", &nodepb.Send{
			Origin: w.alice, To: "bob2", Tag: 1, Number: w.numbers, Previous: w.numbers - 1,
			Id: binary.BigEndian.AppendUint64(make([]byte, 8), w.numbers), Kind: 1, Payload: payload,
		})
		if w.settle(); !strings.Contains(w.trace.String(), "10 < sent") {
			t.Fatalf("message %d: %.200s", w.numbers, w.trace.String())
		}
		w.ack(w.bob, w.numbers)
	}
}

// An ack that was kept ends with the term, like all of its actor.
func TestKeptAckEndsWithTheTerm(t *testing.T) {
	w, y := behind(t)
	w.shards[2].Follow()
	w.lead(2)
	w.trace.Reset()
	y.CatchUp(w.now)
	w.after(2 * limits.AckDelay)
	w.expect(``)
}
