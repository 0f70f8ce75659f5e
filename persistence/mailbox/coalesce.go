package mailbox

import (
	"bytes"
	"encoding/binary"

	"google.golang.org/protobuf/encoding/protowire"
)

// maxCoalesced is the size of two mutations above which moving them costs more than the
// fixed saving.
const maxCoalesced = 4 << 10

// Coalesce takes two adjacent, checked mutations of a batch. If both accept sends of one
// device, and the second rewrites every row of the first except its entry, Coalesce turns
// the first into an Append of that entry. A batch is applied whole, so the omitted rows
// could never be read. With 8 short messages in a row this saves a fifth of the log. It
// works in place, and returns the number of bytes saved.
func Coalesce(both []byte) (saved int) {
	if len(both) > maxCoalesced {
		return 0
	}
	f := fields{message: both}
	f.next()
	m, second := open(f.body()), both[f.end:]
	f.next()
	next := open(f.body())
	if m.kind != mutationAccept || next.kind != mutationAccept || !bytes.Equal(m.user, next.user) {
		return 0
	}
	a, b := openAccept(m.op), openAccept(next.op)
	if a.entry == nil || a.device != b.device || !bytes.Equal(a.peer, b.peer) || a.resultRow() != b.resultRow() {
		return 0
	}
	// With the user first, each part moves only over bytes that were already copied.
	if m.data[0]>>3 != mutationUser {
		return 0
	}
	op := fieldSize(len(a.entry))
	out := appendHead(both[:0], batchMutations, fieldSize(len(m.user))+fieldSize(op))
	out = append(appendHead(out, mutationUser, len(m.user)), m.user...)
	out = append(appendHead(appendHead(out, mutationAppend, op), appendEntry, len(a.entry)), a.entry...)
	return len(both) - len(append(out, second...))
}

// fieldSize is the encoded size of a field with a body of this length.
func fieldSize(body int) int { return 1 + protowire.SizeBytes(body) }

func appendHead(dst []byte, num byte, body int) []byte {
	return binary.AppendUvarint(append(dst, num<<3|wireBytes), uint64(body))
}
