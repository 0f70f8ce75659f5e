package node

import (
	"testing"

	"github.com/rookery-im/rookery/persistence/mailbox"
)

// A key that names a contact, a blocked user or a file must leave the disk with its row.
func TestWhichKeysMayStay(t *testing.T) {
	for _, c := range []struct {
		shard uint32
		id    string
		kind  mailbox.Kind
		want  bool
	}{
		{1, "bob", mailbox.Entry, true}, {1, "", mailbox.Job, true}, {1, "bob", 'K', true},
		{1, "bob", 'p', false}, {1, "bob", 'b', false}, {1, "bob", mailbox.Job, false}, {1, "", mailbox.Resume, false},
		{0, "bob", mailbox.Entry, false},
	} {
		if got := keyMayStay(mailbox.Space{Shard: c.shard}.Key(c.id, c.kind, 1)); got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
