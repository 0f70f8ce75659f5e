package history

import (
	"encoding/binary"

	"github.com/rookery-im/rookery/persistence/mailbox"
)

// The kinds of row. An actor that has any of them has a HeadRow.
const (
	HeadRow  = 'O'
	dataRow  = 'H'
	purgeRow = 'D'
)

// Owns reports whether a kind of row belongs to this package. Such keys hold only the names of
// conversations, message ids, times and counters.
func Owns(kind mailbox.Kind) bool { return kind == HeadRow || kind == dataRow || kind == purgeRow }

// SeldomRead reports whether a kind and suffix are those of a row that later messages do not read.
// In the row cache, such rows would displace those that wake other actors.
func SeldomRead(key []byte) bool {
	if len(key) == 0 || key[0] != dataRow {
		return false
	}
	_, n := binary.Uvarint(key[1:])
	return n > 0 && len(key) > 1+n && key[1+n] != 'c'
}

// IsRow reports whether rows of this kind store the message history of a user or a group.
func IsRow(kind byte) bool { return kind == HeadRow || kind == dataRow || kind == purgeRow }

// DirectPosition orders a direct message as clients do: by time, and then by sender.
func DirectPosition(time uint64, from, to string) uint64 {
	if from > to {
		return time<<1 | 1
	}
	return time << 1
}

// keys builds the suffixes of one epoch; see the package comment.
type keys uint64

func (k keys) all() []byte { return binary.AppendUvarint(make([]byte, 0, 24), uint64(k)) }

func (k keys) conversation(name string) []byte { return append(append(k.all(), 'c'), name...) }
func (k keys) ages() []byte                    { return append(k.all(), 'a') }
func (k keys) dues() []byte                    { return append(k.all(), 'd') }
func (k keys) thread(n uint64) []byte          { return binary.AppendUvarint(append(k.all(), 't'), n) }
func (k keys) records(thread uint64) []byte    { return append(k.thread(thread), 'r') }
func (k keys) marks(thread uint64) []byte      { return append(k.thread(thread), 'm') }

func (k keys) id(thread uint64, copied bool, id []byte) []byte {
	var side byte
	if copied {
		side = 1
	}
	return append(append(k.thread(thread), 'i', side), id...)
}

func with(prefix []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		prefix = binary.BigEndian.AppendUint64(prefix, n)
	}
	return prefix
}

// number reads the i-th number that with has appended, or 0.
func number(b []byte, i int) uint64 {
	if len(b) < 8*i+8 {
		return 0
	}
	return binary.BigEndian.Uint64(b[8*i:])
}

// earliest returns the lower of two times, of which 0 means never.
func earliest(a, b uint64) uint64 {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}
