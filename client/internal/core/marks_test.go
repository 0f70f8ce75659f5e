package core

import (
	"fmt"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// Marks stay within their limits, and a merged range errs towards undelivered.
func TestMarksAreBounded(t *testing.T) {
	en, ms := &env{}, marks{}
	for seq := range uint64(marksKept + 1) {
		ms.change(en, fmt.Sprint(seq), seq, func(*mark) {})
	}
	if len(ms) > marksKept || ms["0"] != nil || ms[fmt.Sprint(marksKept-1)] == nil {
		t.Errorf("%d marks are left", len(ms))
	}
	var k mark
	for order := uint64(2); order <= 2*(rangesKept+1); order += 2 {
		k.merge(&clientpb.Receipt{DeliveredUpTo: order, Undelivered: []*clientpb.Range{{First: order, Last: order}}})
	}
	if len(k.Undelivered) != rangesKept || k.Undelivered[0] != [2]uint64{2, 4} {
		t.Errorf("%d ranges, from %v", len(k.Undelivered), k.Undelivered[0])
	}
}

// A group's entries of one era do not hide those of an earlier one, which a newer backup can bring.
func TestMarksOfEras(t *testing.T) {
	en, ms := &env{}, marks{}
	for i, c := range []struct {
		order uint64
		shown bool
	}{{5, true}, {restoredSeq + 1, true}, {5, false}, {6, true}, {restoredSeq + 1, false}} {
		entry := &clientpb.GroupEvent{Group: "g_1", Order: c.order, Time: c.order}
		if e, _ := ms.reconcile(en, 2*restoredSeq+uint64(i), entry); (e != nil) != c.shown {
			t.Errorf("entry %d, order %d: got %v", i, c.order, e)
		}
	}
}

// A restore with --redeliver repeats any number of direct messages. Each direction has its own orders and clock.
func TestMarksOfDirectMessages(t *testing.T) {
	en, ms := &env{}, marks{}
	for i, c := range []struct {
		from             string
		seq, order, time uint64
		shown            bool
	}{
		{"bob", 1, 5, 50, true},
		{"bob", restoredSeq + 1, restoredSeq + 1, 90, true},
		{"bob", restoredSeq + 2, restoredSeq + 2, 80, true}, // of this era, so it cannot be a repeat
		{"bob", 2*restoredSeq + 1, 5, 50, false},
		{"me", 2*restoredSeq + 2, 1, 10, true},
		{"bob", 2*restoredSeq + 3, 6, 60, true},
	} {
		entry := &clientpb.Deliver{}
		text := fmt.Sprintf(`{"from":{"user":%q},"conversation":{"user":"bob"},"order":%d,"time":%d}`, c.from, c.order, c.time)
		if err := protojson.Unmarshal([]byte(text), entry); err != nil {
			t.Fatal(err)
		}
		if e, _ := ms.reconcile(en, c.seq, entry); (e != nil) != c.shown {
			t.Errorf("entry %d: got %v", i, e)
		}
	}
}
