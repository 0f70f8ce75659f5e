package host

import (
	"encoding/binary"
	"fmt"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// resender sends numbered messages to one conversation, over one session after another.
type resender struct {
	*phone
	to              string
	idOf            func(n int) []byte
	session, number uint64
}

func timeBasedID(n int) []byte { return []byte{4: byte(n >> 8), 5: byte(n), 6: 0x70, 8: 0x80, 15: 0} }

func randomID(n int) []byte {
	id := binary.BigEndian.AppendUint32(nil, uint32(n)*2654435761)
	return append(id, []byte{2: 0x40, 4: 0x80, 11: 0}...)
}

func newResender(t *testing.T, kind string, idOf func(int) []byte) *resender {
	c := newChat(t, 10_000)
	switch kind {
	case "channel":
		return &resender{phone: c.channel("alice", "bob2")[0], to: team, idOf: idOf}
	case "group":
		return &resender{phone: c.team("alice", "bob2")[0], to: team, idOf: idOf}
	}
	return &resender{phone: c.team("alice", "bob2")[0], to: "bob2", idOf: idOf}
}

func (r *resender) reconnect() { r.session, r.number = r.session+1, 0 }

// sendAll sends the messages first to last, and returns how many were accepted as new.
func (r *resender) sendAll(first, last int) (accepted int) {
	for n := first; n <= last; n++ {
		ask := r.message("hi", 0)
		m := ask.GetSend()
		r.number++
		m.Id, m.Origin.Session, m.Number, m.Previous = r.idOf(n), r.session, r.number, r.number-1
		if !r.chat.must(r.chat.ask(r.to, ask)).GetSent().GetDuplicate() {
			accepted++
		}
	}
	return accepted
}

// A client resends more messages than the window holds. Those that are accepted again must not
// push the others out of it.
func TestResendRepeatsOnlyWhatLeftTheWindow(t *testing.T) {
	const window = limits.IdempotencyWindow
	for ids, idOf := range map[string]func(int) []byte{"time-based": timeBasedID, "random": randomID} {
		for _, kind := range []string{"direct", "group", "channel"} {
			for _, count := range []int{window, window + 1, 3*window + 5} {
				t.Run(fmt.Sprint(ids, " ", kind, " ", count), func(t *testing.T) {
					r := newResender(t, kind, idOf)
					r.reconnect()
					r.sendAll(1, count)
					if count%2 == 1 && kind != "group" {
						r.chat.rest()
						r.chat.crash(shardOf(r.to))
					}

					r.reconnect()
					if twice := r.sendAll(1, count); twice > count-window {
						t.Errorf("%d of %d were accepted twice", twice, count)
					}
				})
			}
		}
	}
}

func TestResendOutlastsAnotherBreak(t *testing.T) {
	r := newResender(t, "direct", randomID)
	r.reconnect()
	r.sendAll(1, 200)
	r.reconnect()
	r.sendAll(1, 100)

	r.reconnect()
	if twice := r.sendAll(101, 200); twice != 100-limits.IdempotencyWindow {
		t.Errorf("%d were accepted twice", twice)
	}
}

// Without a session, the age of an id shows where a resend begins.
func TestResendByREST(t *testing.T) {
	r := newResender(t, "direct", timeBasedID)
	r.sendAll(1, 200)
	if twice := r.sendAll(1, 200); twice != 200-limits.IdempotencyWindow {
		t.Errorf("%d were accepted twice", twice)
	}
}
