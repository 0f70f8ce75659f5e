package host

import (
	"fmt"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/host/internal/millis"
	"github.com/rookery-im/rookery/actors/user"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// talk is a world with the real core. Alice in shard 1 and Bob in shard 2 are each connected with
// one device, and already have a conversation.
type talk struct {
	*world
	alice, bob *nodepb.Origin
	numbers    uint64
}

func newTalk(t *testing.T) *talk {
	w := &talk{world: newWorld(t)}
	w.load = user.Kind(user.DefaultSettings()).Load
	w.lead(1)
	for _, id := range []string{"alice", "bob2"} {
		for _, a := range []*nodepb.Ask{
			{User: id, Request: 99, Body: &nodepb.Ask_Register{Register: &nodepb.Register{Name: id, Password: "x"}}},
			{User: id, Request: 99, Body: &nodepb.Ask_LinkDevice{LinkDevice: &nodepb.LinkDevice{Password: "x"}}},
		} {
			w.tell(id, a)
			w.settle()
		}
	}
	w.alice = w.attach("alice", 10)
	w.bob = w.attach("bob2", 20)
	w.send()
	w.ack(w.bob, 1)
	w.settle()
	w.ack(w.alice, 1)
	w.after(2 * time.Second)
	w.trace.Reset()
	return w
}

func (w *talk) attach(id string, conn uint64) *nodepb.Origin {
	s := w.shards[shardOf(id)]
	o := &nodepb.Origin{User: id, Conn: conn, Device: 1}
	w.tell(id, &nodepb.Attach{Origin: o})
	w.settle()
	o.Session = s.term<<32 | uint64(s.sessions)
	w.tell(id, &nodepb.Pull{Origin: o, MaxEntries: 100, MaxBytes: 1 << 20})
	w.settle()
	return o
}

// send from Alice to Bob.
func (w *talk) send() {
	w.numbers++
	w.tell("bob2", &nodepb.Send{
		Origin: w.alice, To: "bob2", Tag: uint32(w.numbers), Number: w.numbers, Previous: w.numbers - 1,
		Id: append(make([]byte, 15), byte(w.numbers)), Kind: 1, Payload: []byte("hello"),
	})
	w.settle()
}

func (w *talk) ack(o *nodepb.Origin, seq uint64) {
	w.tell(o.GetUser(), &nodepb.Ack{Origin: o, Seq: seq})
}

// A low-priority send shares another shard's sync, or is proposed alone after a short delay.
func TestLowPrioritySendSharesASync(t *testing.T) {
	w := newTalk(t)
	for _, company := range []func(){func() { w.shards[2].Join(w.now) }, func() { w.now += uint64(limits.LazyDelay.Milliseconds()) }} {
		w.numbers++
		w.tell("bob2", &nodepb.Send{
			Origin: w.alice, To: "bob2", Tag: 7, Number: w.numbers, Previous: w.numbers - 1, Unhurried: true,
			Id: append(make([]byte, 15), byte(w.numbers)), Kind: 1, Payload: []byte("hello"),
		})
		w.settle()
		w.expect(``)
		company()
		w.settle()
		w.expect(fmt.Sprintf(`
			-- shard 2: committed accept bob2/%d
			10 < sent 7 order %[1]d
			20 < push %[1]d after %d "hello"
		`, w.numbers, w.numbers-1))
	}
}

// Bob's ack sends Alice an early receipt. Once that is durable the ack is applied, without using
// the outbox. Alice's ack of the receipt produces no receipts, so it is deferred and committed with
// her next ack.
func TestEarlyReceipt(t *testing.T) {
	w := newTalk(t)
	w.send()
	w.ack(w.bob, 2)
	w.after(forReceipts)
	w.ack(w.alice, 2)
	w.after(forReceipts + limits.RideDelay)
	w.expect(`
		-- shard 2: committed accept bob2/2
		10 < sent 2 order 2
		20 < push 2 after 1 "hello"
		tell 2>1
		-- shard 1: committed append alice/2
		10 < push 2 after 1 ""
		told 2>1
		-- shard 2: committed delete bob2/[2]
	`)
	w.send()
	w.ack(w.bob, 3)
	w.settle()
	w.after(forReceipts)
	w.ack(w.alice, 3)
	w.trace.Reset()
	w.after(limits.AckDeferral + limits.RideDelay)
	w.expect(`
		-- shard 2: committed delete bob2/[3]
		-- shard 1: committed delete alice/[3]
	`) // 2 was replaced
}

// If the early receipt is lost in transit, the ack is applied after a timeout and the outbox
// delivers the receipt.
func TestEarlyReceiptIsLost(t *testing.T) {
	w := newTalk(t)
	w.send()
	w.trace.Reset()
	w.ack(w.bob, 2)
	w.mail = nil
	w.after(limits.AckDeferral - 100*time.Millisecond)
	w.expect(`tell 2>1`)
	w.after(300*time.Millisecond + limits.BookkeepingDelay)
	w.expect(`
		-- shard 2: committed delete bob2/[2], out 1#2
		step 2>1 #2
		-- shard 1: committed append alice/2, in 2#2
		10 < push 2 after 1 ""
		confirm 2>1 #2
		-- shard 2: committed trim 1#2-2
	`)
}

// If the confirmation of an early receipt is lost, the outbox sends the receipt again, which
// changes nothing.
func TestEarlyReceiptTwice(t *testing.T) {
	w := newTalk(t)
	w.send()
	w.trace.Reset()
	w.ack(w.bob, 2)
	w.mail[0]()
	w.mail = nil
	w.now += millis.Of(limits.ReceiptDelay)
	w.shards[1].Flush()
	w.shards[1].commit()
	w.mail = nil
	w.trace.Reset()
	w.after(limits.AckDeferral + 300*time.Millisecond + limits.BookkeepingDelay)
	w.expect(`
		-- shard 2: committed delete bob2/[2], out 1#2
		step 2>1 #2
		-- shard 1: committed in 2#2
		confirm 2>1 #2
		-- shard 2: committed trim 1#2-2
	`)
}

// If Alice's shard loses the batch with the early receipt, it does not confirm the receipt as
// durable.
func TestEarlyReceiptInALostBatch(t *testing.T) {
	w := newTalk(t)
	w.send()
	w.trace.Reset()
	w.ack(w.bob, 2)
	w.mail[0]()
	w.mail = nil
	w.now += millis.Of(limits.ReceiptDelay)
	w.shards[1].Flush()
	w.shards[1].drop()
	w.settle()
	w.expect(`
		tell 2>1
		-- shard 1: dropped
		10 lost alice
	`)
	w.after(limits.AckDeferral + 300*time.Millisecond + limits.BookkeepingDelay)
	w.expect(`
		-- shard 2: committed delete bob2/[2], out 1#2
		step 2>1 #2
		-- shard 1: committed append alice/2, in 2#2
		confirm 2>1 #2
		-- shard 2: committed trim 1#2-2
	`)
}

// Bob's shard crashes with his ack in memory. Alice's early receipt is still true, because Bob did
// ack. He gets the message again and acks it again, and she gets no new receipt.
func TestAckIsForgotten(t *testing.T) {
	w := newTalk(t)
	w.send()
	w.trace.Reset()
	w.ack(w.bob, 2)
	w.mail[0]()
	w.mail = nil
	w.shards[2].crash(2)
	w.after(forReceipts)
	w.bob = w.attach("bob2", 21)
	w.ack(w.bob, 2)
	w.after(forReceipts + limits.RideDelay)
	w.expect(`
		tell 2>1
		-- shard 2: crashes, leads term 2
		-- shard 1: committed append alice/2
		10 < push 2 after 1 ""
		told 2>1
		-- shard 2: read confirmed
		21 < attached, session 2.1, last 2
		-- shard 2: read confirmed
		21 < page after 0 up to 2: [2]
		-- shard 2: committed delete bob2/[2], out 1#2
		step 2>1 #2
		-- shard 1: committed in 2#2
		confirm 2>1 #2
	`)
}

// A device's own later inputs are handled after its deferred ack. Inputs from others do not flush
// the ack, newer acks replace it, and the actor does not hibernate while it waits.
func TestInputsAroundADeferredAck(t *testing.T) {
	w := newTalk(t)
	w.send()
	w.send()
	w.ack(w.bob, 2)
	w.mail = nil
	w.send()
	w.ack(w.bob, 3)
	w.mail = nil
	s := w.shards[2]
	l := s.actors.slots[s.actors.records.At(s.actors.records.Find("bob2")).Slot]
	if l.deferred == nil || l.deferred.ack.GetSeq() != 3 || len(l.deferred.steps) != 1 {
		t.Fatalf("late is %v", l.deferred)
	}
	if s.actors.hibernate(l) {
		t.Error("the actor hibernated, and its ack is lost")
	}
	w.trace.Reset()
	w.tell("bob2", &nodepb.Detach{Origin: w.bob})
	w.after(150*time.Millisecond + limits.BookkeepingDelay)
	w.expect(`
		-- shard 2: committed delete bob2/[2 3], out 1#2, *storepb.Mutation_Row
		step 2>1 #2
		-- shard 1: committed append alice/2, in 2#2
		10 < push 2 after 1 ""
		confirm 2>1 #2
		-- shard 2: committed trim 1#2-2
	`)
	if l.deferred != nil {
		t.Error("an ack still waits")
	}
}

// forReceipts is long enough for a receipt to be proposed, and too short for an ack.
const forReceipts = limits.ReceiptDelay + 25*time.Millisecond
