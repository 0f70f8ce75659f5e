package store

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sort"
)

// state is the state of an overlay row.
type state uint8

const (
	kept  state = iota // a value; layers below may hold the key as well
	fresh              // a value; no layer below holds the key
	dead               // a tombstone
)

func (s state) String() string { return [...]string{"kept", "fresh", "dead"}[s] }

// row is a view of one row, valid until its overlay changes.
type row struct {
	suffix, value []byte
	state         state
}

// leaf is a slotted page: consecutive rows in one allocation without pointers. A message
// changes ten rows of two users, none of them in the CPU cache. With one allocation per row,
// finding them took longer than the rest of applying, and they were half of the collector's
// marking work.
//
//  1. slots[:rows] are in the order of their suffixes; the slots after them are
//     holes, records of deleted rows that can be reused.
//  2. The records of all slots fill data; used counts the bytes of live records.
//  3. used is at most about leafBytes, unless there is only one row.
type leaf struct {
	slots  []slot
	data   []byte
	rows   int32
	used   int32
	shared bool // a worker may be reading slots and data
}

// slot locates a record, and holds enough of its key to skip most others without reading them.
type slot struct {
	at    uint32
	head  uint16 // for a row, see headOf; for a hole, its capacity
	tag   byte
	state state
}

// A record holds its capacity, the lengths of value and suffix, then suffix and value.
const (
	recordHead = 4 + 4 + 2
	recordStep = 16 // capacity is rounded up to this, because varints in a value can grow
	slotBytes  = 8
)

// A leaf is split at these limits, so that repacking it takes only a few microseconds.
const leafRows, leafBytes = 64, 16 << 10

func recordSize(suffix, value []byte) int {
	return (recordHead + len(suffix) + len(value) + recordStep - 1) &^ (recordStep - 1)
}

// headOf returns the first two bytes of a suffix, which sort like the suffix.
func headOf(suffix []byte) uint16 {
	var b [2]byte
	copy(b[:], suffix)
	return binary.BigEndian.Uint16(b[:])
}

// tagOf hashes a suffix, to distinguish rows with the same head.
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

func (l *leaf) capacity(s slot) int { return int(binary.LittleEndian.Uint32(l.data[s.at:])) }

func (l *leaf) suffix(i int) []byte {
	record := l.data[l.slots[i].at:]
	return record[recordHead:][:binary.LittleEndian.Uint16(record[8:])]
}

func (l *leaf) row(i int) row {
	s, suffix := l.slots[i], l.suffix(i)
	size := int(binary.LittleEndian.Uint32(l.data[s.at+4:]))
	return row{suffix, l.data[int(s.at)+recordHead+len(suffix):][:size:size], s.state}
}

// bytes returns the leaf's memory use.
func (l *leaf) bytes() int { return cap(l.data) + slotBytes*cap(l.slots) }

// find finds the row with the suffix.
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

// before reports whether row i sorts before the suffix.
func (l *leaf) before(i int, head uint16, suffix []byte) bool {
	if h := l.slots[i].head; h != head {
		return h < head
	}
	return bytes.Compare(l.suffix(i), suffix) < 0
}

// from returns the index of the first row at or after the suffix.
func (l *leaf) from(suffix []byte) int {
	head := headOf(suffix)
	return sort.Search(int(l.rows), func(i int) bool { return !l.before(i, head, suffix) })
}

// fits reports whether the leaf can hold another record of that size.
func (l *leaf) fits(space int) bool {
	return l.rows == 0 || l.rows < leafRows && int(l.used)+space <= leafBytes
}

// insert inserts a row that fits and whose suffix is new.
func (l *leaf) insert(r row) { l.insertAt(l.from(r.suffix), r) }

// insertAt is like insert, for a caller that knows the row's index.
func (l *leaf) insertAt(i int, r row) {
	l.own()
	at := l.reserve(recordSize(r.suffix, r.value))
	record := l.data[at:]
	binary.LittleEndian.PutUint32(record[4:], uint32(len(r.value)))
	binary.LittleEndian.PutUint16(record[8:], uint16(len(r.suffix)))
	copy(record[recordHead+copy(record[recordHead:], r.suffix):], r.value)
	l.slots = slices.Insert(l.slots, i, slot{at, headOf(r.suffix), tagOf(r.suffix), r.state})
	l.rows++
}

// overwrite replaces a value in place, if it fits the record without wasting most of it.
func (l *leaf) overwrite(i int, r row) bool {
	l.own()
	s := &l.slots[i]
	if !suits(l.capacity(*s), recordSize(r.suffix, r.value)) {
		return false
	}
	s.state = r.state
	binary.LittleEndian.PutUint32(l.data[s.at+4:], uint32(len(r.value)))
	copy(l.data[int(s.at)+recordHead+len(r.suffix):], r.value)
	return true
}

func suits(space, need int) bool { return need <= space && space <= 2*need+4*recordStep }

// remove removes a row. The leaf is repacked once three quarters of it are holes.
func (l *leaf) remove(i int) {
	l.own()
	s := l.slots[i]
	space := l.capacity(s)
	l.rows--
	l.used -= int32(space)
	copy(l.slots[i:], l.slots[i+1:])
	l.slots[len(l.slots)-1] = slot{at: s.at, head: uint16(min(space, leafBytes))}
	if space > leafBytes || cap(l.data) > 4*int(l.used)+leafSlack {
		*l = l.packed(0, int(l.rows))
	}
}

// reserve returns a record of at least that capacity: the newest suitable hole, or a new one.
func (l *leaf) reserve(space int) (at uint32) {
	for i := len(l.slots) - 1; i >= int(l.rows); i-- {
		if hole := l.slots[i]; space <= int(hole.head) && int(hole.head) <= space+space/2 {
			l.slots = slices.Delete(l.slots, i, i+1)
			l.used += int32(hole.head)
			return hole.at
		}
	}
	if len(l.data)+space > cap(l.data) || len(l.slots) >= 2*leafRows {
		l.makeSpace(space)
	}
	at = uint32(len(l.data))
	l.data = l.data[:int(at)+space]
	binary.LittleEndian.PutUint32(l.data[at:], uint32(space))
	l.used += int32(space)
	return at
}

// The first two sizes of a leaf hold the rows of a group member, and those of a direct message with its
// receipt. Growing by half from the first row on would copy most leaves four times between two checkpoints.
const firstSlots, firstBytes, secondBytes = 8, 192, 768

// makeSpace drops the holes, and leaves space for a record. The leaf must not be shared.
func (l *leaf) makeSpace(space int) {
	l.slots = l.slots[:l.rows]
	switch size := int(l.used) + space; {
	case size <= cap(l.data) && len(l.data) <= secondBytes:
		var old [secondBytes]byte
		copy(old[:], l.data)
		l.moveRecords(l.data[:0], old[:])
	case l.rows == 0:
		l.slots = slices.Grow(l.slots, firstSlots)
		l.reallocate(max(firstBytes, withSpare(size)))
	default:
		l.reallocate(max(secondBytes, withSpare(size)))
	}
}

// withSpare returns the capacity for records of a size.
func withSpare(size int) int { return max(size, min(size+size/2, leafBytes)) }

// leafSlack is spare memory that is not worth releasing, because a busy mailbox soon reuses
// it.
const leafSlack = 4 << 10

// packed returns a leaf with the rows from to to-1 and no holes. It has space to grow by half.
func (l *leaf) packed(from, to int) leaf {
	return l.copied(from, to, (to-from)*3/2+2, withSpare(l.size(from, to)))
}

// size returns the bytes of the records of the rows from to to-1.
func (l *leaf) size(from, to int) (size int) {
	for _, s := range l.slots[from:to] {
		size += l.capacity(s)
	}
	return size
}

// copied is packed with the given capacities.
func (l *leaf) copied(from, to, slots, size int) leaf {
	p := leaf{rows: int32(to - from), data: l.data}
	p.slots = append(slices.Grow(p.slots, slots), l.slots[from:to]...)
	p.reallocate(size)
	return p
}

// reallocate moves the records to new memory of that size.
func (l *leaf) reallocate(size int) { l.moveRecords(slices.Grow([]byte(nil), size), l.data) }

// moveRecords appends the record of each slot to an empty buffer, which becomes the leaf's data.
func (l *leaf) moveRecords(to, from []byte) {
	for i, s := range l.slots {
		record := from[s.at:]
		l.slots[i].at = uint32(len(to))
		to = append(to, record[:binary.LittleEndian.Uint32(record)]...)
	}
	l.data, l.used = to, int32(len(to))
}
