// Package wheel is a hierarchical timer wheel. Times are in milliseconds.
package wheel

import (
	"slices"

	"github.com/rookery-im/rookery/internal/slab"
)

// A Wheel holds the timers of a shard: one per record at most, 24 bytes
// without pointers each, armed and cancelled in constant time. Level n has 64
// slots of 64^n ticks; a timer moves down a level when its slot comes up, so a
// timer in a week is looked at four times. A timer never fires early, unless the clock was
// set back meanwhile.
type Wheel struct {
	tick  uint64 // the last tick that was handled
	heads [levels * slots]uint32
	nodes slab.Slab[timer]
	Armed int // the number of timers
}

type timer struct {
	due        uint64 // in ticks
	key        uint32
	prev, next uint32
	slot       uint32
}

const (
	Tick     = 64 // milliseconds
	slotBits = 6
	slots    = 1 << slotBits
	levels   = 6 // 64 ms * 64^6 is 139 years
)

// Memory supplies the timers of many wheels.
type Memory = slab.Source[timer]

func New(now uint64, timers *Memory) *Wheel {
	return &Wheel{tick: now / Tick, nodes: slab.Of(timers)}
}

// Arm makes a timer that fires with key at due, or soon after; never within
// the call to Advance that is under way.
func (w *Wheel) Arm(due uint64, key uint32) uint32 {
	id, t := w.nodes.Take()
	*t = timer{due: max((due+Tick-1)/Tick, w.tick+1), key: key}
	w.link(id)
	w.Armed++
	return id
}

// Cancel forgets an armed timer.
func (w *Wheel) Cancel(id uint32) {
	w.unlink(id)
	w.release(id)
}

// Due is when an armed timer fires, in milliseconds.
func (w *Wheel) Due(id uint32) uint64 { return w.nodes.At(id).due * Tick }

func (w *Wheel) release(id uint32) {
	w.nodes.Give(id)
	w.Armed--
}

// link puts a timer into the slot of the lowest level whose span it is within.
func (w *Wheel) link(id uint32) {
	t := w.nodes.At(id)
	level, shift := uint32(0), uint(0)
	for level < levels-1 && (t.due>>shift)-(w.tick>>shift) >= slots {
		level++
		shift += slotBits
	}
	at := t.due >> shift
	if at-(w.tick>>shift) >= slots { // past the top level: comes round again
		at = (w.tick >> shift) + slots - 1
	}
	t.slot = level*slots + uint32(at%slots)
	t.prev, t.next = 0, w.heads[t.slot]
	if t.next != 0 {
		w.nodes.At(t.next).prev = id
	}
	w.heads[t.slot] = id
}

func (w *Wheel) unlink(id uint32) {
	t := w.nodes.At(id)
	if t.next != 0 {
		w.nodes.At(t.next).prev = t.prev
	}
	if t.prev != 0 {
		w.nodes.At(t.prev).next = t.next
	} else {
		w.heads[t.slot] = t.next
	}
}

// Advance fires what is due up to now, at most budget timers; the rest fire at
// the next call. A fired timer is gone before its key is handed to fire.
func (w *Wheel) Advance(now uint64, budget int, fire func(key uint32)) {
	target := now / Tick
	if target+toleratedBack < w.tick {
		w.turnBack(target)
	}
	for {
		slot := w.tick % slots
		for w.heads[slot] != 0 {
			if budget == 0 {
				return
			}
			budget--
			id := w.heads[slot]
			key := w.nodes.At(id).key
			w.Cancel(id)
			fire(key)
		}
		if w.tick >= target {
			return
		}
		if w.Armed == 0 {
			w.tick = target
			return
		}
		if clockLeaped := target-w.tick > slots; clockLeaped {
			w.tick = min(w.lastIdleTick(), target-1)
		}
		w.tick++
		w.cascade()
	}
}

// lastIdleTick returns the tick before the next slot of the lowest level that has timers.
// Up to that tick, no timer fires or moves down. The wheel must have a timer.
func (w *Wheel) lastIdleTick() uint64 {
	lowestLevel := slices.IndexFunc(w.heads[:], func(id uint32) bool { return id != 0 }) / slots
	return w.tick | (1<<(lowestLevel*slotBits) - 1)
}

// Behind reports whether Advance has left timers that are due.
func (w *Wheel) Behind() bool { return w.heads[w.tick%slots] != 0 }

// toleratedBack is the number of ticks by which the clock may go back before the wheel
// follows. Timers can be late by that much, about a second.
const toleratedBack = 16

// turnBack follows a clock that was set back. Timers armed before the clock ran ahead
// cannot be told from later ones. So each keeps its remaining time: none is late, and some
// fire early.
func (w *Wheel) turnBack(to uint64) {
	by := w.tick - to
	all := make([]uint32, 0, w.Armed)
	for slot, id := range w.heads {
		for ; id != 0; id = w.nodes.At(id).next {
			all = append(all, id)
		}
		w.heads[slot] = 0
	}
	w.tick = to
	for _, id := range all {
		t := w.nodes.At(id)
		t.due = max(t.due-min(t.due, by), to+1)
		w.link(id)
	}
}

// cascade moves the timers of the slots that begin at this tick down.
func (w *Wheel) cascade() {
	for level := uint32(1); level < levels; level++ {
		shift := uint(level * slotBits)
		if w.tick&(1<<shift-1) != 0 {
			return
		}
		slot := level*slots + uint32(w.tick>>shift%slots)
		id := w.heads[slot]
		w.heads[slot] = 0
		for id != 0 {
			next := w.nodes.At(id).next
			w.link(id)
			id = next
		}
	}
}
