package store

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sort"
)

// state of a row of an overlay.
type state uint8

const (
	kept  state = iota // a value; layers below may hold the key as well
	fresh              // a value; no layer below holds the key
	dead               // a tombstone
)

func (s state) String() string { return [...]string{"kept", "fresh", "dead"}[s] }

// row is a look at one row, good until its overlay is changed.
type row struct {
	suffix, value []byte
	state         state
}

// leaf is a run of rows in one piece of memory without pointers: a slotted page. A message
// changes ten rows of two users, all of them out of the processor's caches since their last
// message. With memory of its own for each row, to find them took longer than all else
// that applying does, and they were half of what the collector had to mark.
//
//  1. slots[:rows] are in the order of their suffixes; those behind them are holes, records
//     of rows that have gone, for the next that fits.
//  2. The records of all slots fill data; used is the room of the rows' own.
//  3. That is about leafBytes at most, unless there is one row only.
type leaf struct {
	slots []slot
	data  []byte
	rows  int32
	used  int32
}

// slot says where a record is, and enough of it to pass over most others unread.
type slot struct {
	at    uint32
	head  uint16 // of a row: see headOf; of a hole: its room
	tag   byte
	state state
}

// A record is its room, the lengths of value and suffix, then suffix and value.
const (
	recordHead = 4 + 4 + 2
	recordStep = 16 // of its room: numbers in a value grow by a byte now and then
	slotBytes  = 8
)

// A leaf is split before it has more: to pack it anew takes no longer than a few microseconds.
const leafRows, leafBytes = 64, 16 << 10

func roomFor(suffix, value []byte) int {
	return (recordHead + len(suffix) + len(value) + recordStep - 1) &^ (recordStep - 1)
}

// headOf a suffix orders like the suffix, as far as it goes.
func headOf(suffix []byte) uint16 {
	var b [2]byte
	copy(b[:], suffix)
	return binary.BigEndian.Uint16(b[:])
}

// tagOf a suffix tells rows apart that begin alike: a peer's results, entries.
func tagOf(suffix []byte) byte {
	const odd = 0x9e3779b97f4a7c15
	h := uint64(len(suffix)) * odd
	for len(suffix) >= 8 {
		h = (h ^ binary.LittleEndian.Uint64(suffix)) * odd
		h ^= h >> 32
		suffix = suffix[8:]
	}
	for _, c := range suffix {
		h = (h ^ uint64(c)) * odd
	}
	return byte(h >> 56)
}

func (l *leaf) room(s slot) int { return int(binary.LittleEndian.Uint32(l.data[s.at:])) }

func (l *leaf) suffix(i int) []byte {
	record := l.data[l.slots[i].at:]
	return record[recordHead:][:binary.LittleEndian.Uint16(record[8:])]
}

func (l *leaf) row(i int) row {
	s, suffix := l.slots[i], l.suffix(i)
	size := int(binary.LittleEndian.Uint32(l.data[s.at+4:]))
	return row{suffix, l.data[int(s.at)+recordHead+len(suffix):][:size:size], s.state}
}

// bytes of memory that it holds.
func (l *leaf) bytes() int { return cap(l.data) + slotBytes*cap(l.slots) }

// find the row of a suffix.
func (l *leaf) find(suffix []byte) (i int, ok bool) {
	head, tag := headOf(suffix), tagOf(suffix)
	for i, s := range l.slots[:l.rows] {
		if s.head > head {
			break
		}
		if s.head == head && s.tag == tag && bytes.Equal(l.suffix(i), suffix) {
			return i, true
		}
	}
	return 0, false
}

// before says whether a row stands before the suffix with that head.
func (l *leaf) before(i int, head uint16, suffix []byte) bool {
	if h := l.slots[i].head; h != head {
		return h < head
	}
	return bytes.Compare(l.suffix(i), suffix) < 0
}

// from is the position of the first row whose suffix is not less.
func (l *leaf) from(suffix []byte) int {
	head := headOf(suffix)
	return sort.Search(int(l.rows), func(i int) bool { return !l.before(i, head, suffix) })
}

// takes says whether there may be one more row of that room.
func (l *leaf) takes(room int) bool {
	return l.rows == 0 || l.rows < leafRows && int(l.used)+room <= leafBytes
}

// insert a row that it takes, and whose suffix is not there.
func (l *leaf) insert(r row) {
	at := l.reserve(roomFor(r.suffix, r.value))
	record := l.data[at:]
	binary.LittleEndian.PutUint32(record[4:], uint32(len(r.value)))
	binary.LittleEndian.PutUint16(record[8:], uint16(len(r.suffix)))
	copy(record[recordHead+copy(record[recordHead:], r.suffix):], r.value)
	l.slots = slices.Insert(l.slots, l.from(r.suffix), slot{at, headOf(r.suffix), tagOf(r.suffix), r.state})
	l.rows++
}

// overwrite a row where the value fits its record, and does not leave most of it unused.
func (l *leaf) overwrite(i int, r row) bool {
	s := &l.slots[i]
	if !suits(l.room(*s), roomFor(r.suffix, r.value)) {
		return false
	}
	s.state = r.state
	binary.LittleEndian.PutUint32(l.data[s.at+4:], uint32(len(r.value)))
	copy(l.data[int(s.at)+recordHead+len(r.suffix):], r.value)
	return true
}

func suits(room, need int) bool { return need <= room && room <= 2*need+4*recordStep }

// remove a row. Memory is given back once three quarters of it are holes.
func (l *leaf) remove(i int) {
	s := l.slots[i]
	room := l.room(s)
	l.rows--
	l.used -= int32(room)
	copy(l.slots[i:], l.slots[i+1:])
	l.slots[len(l.slots)-1] = slot{at: s.at, head: uint16(min(room, leafBytes))}
	if room > leafBytes || cap(l.data) > 4*int(l.used)+leafLeast {
		*l = l.packed(0, int(l.rows), 0)
	}
}

// reserve a record with that room at least: the hole that was left last, or new.
func (l *leaf) reserve(room int) (at uint32) {
	for i := len(l.slots) - 1; i >= int(l.rows); i-- {
		if hole := l.slots[i]; room <= int(hole.head) && int(hole.head) <= room+room/2 {
			l.slots = slices.Delete(l.slots, i, i+1)
			l.used += int32(hole.head)
			return hole.at
		}
	}
	if len(l.data)+room > cap(l.data) || len(l.slots) >= 2*leafRows {
		*l = l.packed(0, int(l.rows), room)
	}
	at = uint32(len(l.data))
	l.data = l.data[:int(at)+room]
	binary.LittleEndian.PutUint32(l.data[at:], uint32(room))
	l.used += int32(room)
	return at
}

// leafLeast is not worth giving back: what a busy mailbox's entries take, which come and go.
const leafLeast = 4 << 10

// packed is a leaf of some of the rows, without holes, and with room for more bytes and
// half as much again.
func (l *leaf) packed(from, to, more int) leaf {
	size := more
	for _, s := range l.slots[from:to] {
		size += l.room(s)
	}
	p := leaf{rows: int32(to - from)}
	p.slots = append(slices.Grow(p.slots, (to-from)*3/2+2), l.slots[from:to]...)
	p.data = slices.Grow(p.data, max(size, min(size+size/2, leafBytes)))
	for i, s := range p.slots {
		p.slots[i].at = uint32(len(p.data))
		p.data = append(p.data, l.data[s.at:][:l.room(s)]...)
	}
	p.used = int32(len(p.data))
	return p
}
