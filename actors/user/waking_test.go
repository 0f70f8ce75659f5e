package user

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// timedID sorts by n, like a time-based UUID.
func timedID(n uint64) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, n), n)
}

func restSend(from string, device uint32, id uint64) *nodepb.Ask {
	return &nodepb.Ask{User: "bob", Body: &nodepb.Ask_Send{Send: &nodepb.Send{Origin: &nodepb.Origin{User: from, Device: device}, Id: timedID(id)}}}
}

// A message wakes a user with a few point reads, however many conversations, earlier messages and
// waiting entries there are. Rows of release 0.2 get there with their first message.
func TestWakingCostsTheSame(t *testing.T) {
	const inFixture = 100
	for _, earlier := range []uint64{inFixture, 2000} {
		h := homeFrom(t, "twenty-peers")
		h.unchecked = true
		for id := uint64(inFixture); id < earlier; id++ {
			h.ask(restSend(fmt.Sprint("peer", id%20), 1, 1+id))
		}
		h.done()
		for i := range uint64(30) {
			rows := &countingRows{Rows: h.rowsOf("bob")}
			send := restSend("peer0", 1, 1+earlier+i)
			s, err := h.kind.load("bob", rows, nil)
			if err != nil || s.Step(actor.Context{Now: h.now, Level: h.level, Rows: rows}, send).Err != nil {
				t.Fatal("a read failed", err)
			}
			if i > 0 && (rows.scans > 0 || rows.n > 20) {
				t.Fatalf("message %d after %d: %d reads, %d of them scans", i, earlier, rows.n, rows.scans)
			}
			h.reload("bob", nil)
			h.ask(send)
			h.done()
		}
	}
}

// Earlier results are read only for an id that may be among them. Every resend within the window is
// still found, with ids in any order, a store that lags, and a first hundred that release 0.2 has stored.
func TestResendIsFoundAfterWaking(t *testing.T) {
	h, random := homeFrom(t, "one-peer"), rand.New(rand.NewPCG(1, 2))
	h.unchecked = true
	var ids []uint64
	for n := range uint64(900) {
		id := 1000*(1000+n) + n
		if n < 100 {
			if n%25 == 20 {
				id += 30_000
			}
			ids = append(ids, id)
			continue
		}
		if random.IntN(25) == 0 {
			id = 1000*(980+n+random.Uint64N(60)) + n // a clock that is wrong
		}
		ids = append(ids, id)
		h.ask(restSend("ann", 1, id))
		if random.IntN(6) > 0 {
			continue
		}
		i := max(0, len(ids)-1-random.IntN(limits.IdempotencyWindow))
		if random.IntN(2) == 0 { // the highest id, as the first input
			h.done()
			h.reload("bob", nil)
			i = slices.Index(ids, slices.Max(ids[i:]))
		}
		request := h.ask(restSend("ann", 1, ids[i]))
		h.done()
		if sent := h.answers[request].GetSent(); !sent.GetDuplicate() || sent.GetOrder() != uint64(i+1) {
			t.Fatalf("send %d, repeated after %d: %v", i+1, len(ids), h.answers[request])
		}
		h.reload("bob", nil)
	}
}

// The receipt gives the sender's list the time of a message, also when the message woke its
// recipient. A recipient that does not ack sends a notice instead.
func TestReceiptReplacesTheNotice(t *testing.T) {
	h := &home{world: newWorld(t.Fatalf), t: t}
	h.run("register bob", "link bob phone", "register ann", "link ann phone", "attach bob/1")
	notices := 0
	h.onMutation = func(m *storepb.Mutation) {
		if key := m.GetRow().GetKey(); len(key) > 0 && key[0] == 'v' {
			notices++
		}
	}
	for i, c := range []struct {
		acks    bool
		notices int
	}{{true, 1}, {true, 1}, {false, 2}} {
		h.reload("bob", h.state("bob").Attachments())
		request := h.ask(restSend("ann", 1, uint64(1+i)))
		if h.done(); c.acks {
			h.ack(h.current["bob/1"], uint64(1+i))
		}
		h.now += millis(noticeDelay)
		h.step("bob", &nodepb.Unwatch{})
		h.done()
		list := h.ask(&nodepb.Ask{User: "ann", Asker: "ann", Device: 1, Body: &nodepb.Ask_ListConversations{ListConversations: &nodepb.ListConversations{}}})
		h.done()
		got := h.answers[list].GetConversations().GetConversations()
		if notices != c.notices || len(got) != 1 || got[0].GetTime() != h.answers[request].GetSent().GetTime() || !h.state("bob").Idle() {
			t.Fatalf("message %d: %d notices, and the list is %v", i+1, notices, got)
		}
	}
}
