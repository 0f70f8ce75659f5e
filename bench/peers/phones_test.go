package main

import (
	"testing"

	"github.com/rookery-im/rookery/bench/load/people"
)

// A sender's messages may overtake those to its other contacts, but not those to the same one.
func TestOrderIsPerContact(t *testing.T) {
	f, err := newFleet(&jetStream{}, nil, make([]int32, 40), 40, 100, 1, 1)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.close() })
	f.setContacts(people.New(40, 0, 1).Direct())
	for range people.Contacts + 1 {
		f.book.send(0, 1)
	}
	for _, c := range []struct{ number, wrong uint64 }{{people.Contacts + 1, 0}, {2, 0}, {1, 1}} {
		f.delivered(f.recipient(0, c.number), f.appendPayload(nil, 0, c.number))
		if f.book.tally.Wrong() != c.wrong {
			t.Errorf("after message %d: %+v", c.number, f.book.tally)
		}
	}
}
