package store

import (
	"encoding/binary"
	"testing"
)

// A mailbox grows in front of its user's other rows. The leaves that it has filled keep little
// spare space, which would count towards the next checkpoint.
func TestBacklogFillsItsLeaves(t *testing.T) {
	o := newOverlay(func([]byte) int { return 0 })
	o.put([]byte("m"), nil, kept)
	records := 0
	for seq := range uint64(5000) {
		key, value := binary.BigEndian.AppendUint64([]byte("e"), seq), make([]byte, 150)
		o.put(key, value, fresh)
		records += recordSize(key, value) + slotBytes
	}
	if o.bytes > records*5/4 {
		t.Errorf("%d bytes of records take %d", records, o.bytes)
	}
}
