package mailbox

import (
	"bytes"
	"encoding/binary"

	"google.golang.org/protobuf/encoding/protowire"
)

// abridgedMost is the size of two mutations beyond which they are not moved: what is saved is the same, however long they are.
const abridgedMost = 4 << 10

// Abridge takes two checked mutations as they stand side by side in a batch. Where both accept
// sends of one device, and the second writes again all rows of the first but its entry, it makes
// the first an Append of that entry alone: a batch is applied whole, so nobody could have seen the
// others. With 8 short messages in a row the log has a fifth less to carry.
//
// It works in place, and returns by how many bytes the second has moved to the front.
func Abridge(both []byte) (saved int) {
	if len(both) > abridgedMost {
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
	// The user stands first, so each part moves to the front, and over nothing that is still needed.
	if m.data[0]>>3 != mutationUser {
		return 0
	}
	op := fieldSize(len(a.entry))
	out := appendHead(both[:0], batchMutations, fieldSize(len(m.user))+fieldSize(op))
	out = append(appendHead(out, mutationUser, len(m.user)), m.user...)
	out = append(appendHead(appendHead(out, mutationAppend, op), appendEntry, len(a.entry)), a.entry...)
	return len(both) - len(append(out, second...))
}

// fieldSize is that of a field with a body of so many bytes.
func fieldSize(body int) int { return 1 + protowire.SizeBytes(body) }

func appendHead(dst []byte, num byte, body int) []byte {
	return binary.AppendUvarint(append(dst, num<<3|wireBytes), uint64(body))
}
