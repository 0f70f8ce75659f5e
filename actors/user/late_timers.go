package user

import (
	"slices"

	"github.com/rookery-im/rookery/actors/group"
	"github.com/rookery-im/rookery/actors/user/plug"
	"github.com/rookery-im/rookery/actors/user/table"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const (
	// retimeBatch is the most messages that one step looks at.
	retimeBatch = 256
	// retimeDelay is how many milliseconds the next step waits, for the store or for other inputs.
	retimeDelay = 50
)

// lateTimers corrects Entry.disappears of the peer's messages that have overtaken the user's own timer,
// whose copy comes through the outbox.
type lateTimers struct{ u *State }

// lateTimer is a correction that is not finished. It goes backwards, from the newest message to the timer.
type lateTimer struct {
	peer  string
	time  uint64              // of the timer
	upTo  uint64              // the seq from which to go on
	edits map[uint64][]uint64 // the seqs of the edits that it has passed, by subject
	at    uint64              // when to go on
}

func lateTimersOf(u *State) lateTimers { return lateTimers{u} }

func lateTimerFeature() userFeature {
	return bind(lateTimersOf, plug.Spec[lateTimers]{Deadline: lateTimers.deadline, Expire: lateTimers.resume})
}

// takeCopy takes a copy that has changed the chat's timers.
func (f lateTimers) takeCopy(m *storepb.Message) {
	if f.u.index.lastTime > m.GetTime() && group.PlainTimer(m.GetKind(), m.GetPayload()) != nil {
		f.u.lateTimers = append(f.u.lateTimers, &lateTimer{peer: m.GetPeer(), time: m.GetTime(), upTo: f.u.index.lastSeq, edits: map[uint64][]uint64{}})
		f.resume(0)
		f.u.schedule()
	}
}

func (f lateTimers) deadline() uint64 {
	if len(f.u.lateTimers) == 0 {
		return 0
	}
	return f.u.lateTimers[0].at
}

func (f lateTimers) resume(uint64) {
	if len(f.u.lateTimers) == 0 || !f.u.rows.Readable() {
		return
	}
	f.u.summary.open()
	if f.retime(f.u.lateTimers[0]) {
		f.u.lateTimers = slices.Delete(f.u.lateTimers, 0, 1)
	}
	if len(f.u.lateTimers) > 0 {
		f.u.lateTimers[0].at = f.u.ctx.Now + retimeDelay
	}
}

// retime reports whether it has finished. It stops at an entry that the store still lacks.
func (f lateTimers) retime(t *lateTimer) bool {
	ix, count := &f.u.index, 0
	for i := ix.after(t.upTo) - 1; i >= 0; i-- {
		it := &ix.items[i]
		if it.kind != itemInbound || it.peer != t.peer {
			continue
		}
		t.upTo = it.seq
		e := f.read(it)
		switch count++; {
		case e == nil, count > retimeBatch:
			return false
		case e.GetMessage().GetTime() < t.time:
			return true
		case isEdit(e.GetMessage()):
			t.edits[it.subject] = append(t.edits[it.subject], it.seq)
			continue
		}
		f.rewrite(it, e, 0)
		for _, seq := range t.edits[it.subject] {
			if edit := ix.itemAt(seq); edit != nil {
				f.rewrite(edit, f.read(edit), e.GetMessage().GetTime())
				count++
			}
		}
	}
	return true
}

func (f lateTimers) read(it *item) (e *storepb.Entry) {
	if f.u.rows.Readable() {
		e, f.u.rows.Err = table.ReadStored[storepb.Entry](f.u.rows.Store, mailbox.Entry, mailbox.U64(it.seq))
	}
	return e
}

func (f lateTimers) rewrite(it *item, e *storepb.Entry, target uint64) {
	if e == nil || disappearingOf(f.u).mark(e, target).GetDisappears() == it.disappears {
		return
	}
	f.u.convs.get(it.peer).bytes += e.SizeVT() - int(it.size)
	f.u.index.count(*it, -1)
	it.disappears, it.size = e.GetDisappears(), uint32(e.SizeVT())
	f.u.index.count(*it, 1)
	f.u.put(mailbox.Entry, mailbox.U64(it.seq), e)
}
