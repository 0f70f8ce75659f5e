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

// A restore repeats any number of direct messages. Each direction has its own orders and clock.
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

// A server that has returned to a snapshot gives orders again. The receipts for the undone messages must not
// cover the new ones, but a receipt that only overtakes its message's answer stays.
func TestMarksAfterASnapshot(t *testing.T) {
	en, ms := &env{}, marks{}
	bob := &clientpb.Conversation{Peer: &clientpb.Conversation_User{User: "bob"}}
	expect := func(delivered, wantDelivered, wantRead uint64) {
		t.Helper()
		r := &clientpb.Receipt{Conversation: bob, By: "bob", DeliveredUpTo: delivered}
		if ms.reconcile(en, 1, r); r.GetDeliveredUpTo() != wantDelivered || r.GetReadUpTo() != wantRead || len(r.GetUndelivered()) > 0 != (wantRead == 5) {
			t.Errorf("got %v, want %d delivered and %d read", r, wantDelivered, wantRead)
		}
	}
	ms.reconcile(en, 1, &clientpb.Receipt{Conversation: bob, By: "bob", DeliveredUpTo: 5, ReadUpTo: 5, Undelivered: []*clientpb.Range{{First: 4, Last: 4}}})
	ms.noteOwn(en, 1, bob, 5, 50)
	ms.noteOwn(en, 1, bob, 4, 40)
	expect(1, 5, 5)
	ms.noteOwn(en, 1, bob, 3, 60)
	expect(3, 3, 2)
}

// A restart skips seqs, after which any message of a restored cluster may be from a backup. A message
// with a new order is not from a backup, even if the server's clock was set back.
func TestMarksHideNoNewOrder(t *testing.T) {
	en, ms := &env{}, marks{}
	for i, time := range []uint64{90, 80} {
		entry := &clientpb.GroupEvent{Group: "g_1", Order: restoredSeq + 1 + uint64(i), Time: time}
		if e, _ := ms.reconcile(en, 2*restoredSeq+uint64(i), entry); e == nil {
			t.Errorf("entry %d is hidden", i)
		}
	}
}

// A read mark that waits for a connection is dropped once its order turns out to be another message's.
func TestUndoneReadIsDropped(t *testing.T) {
	ms := marks{}
	rs := reads{env: &env{}, inbox: &inbox{marks: ms}, by: map[string]*read{"g:g_1": {order: 5}}}
	group := &clientpb.Conversation{Peer: &clientpb.Conversation_Group{Group: "g_1"}}
	ms.reconcile(rs.env, 1, &clientpb.GroupEvent{Group: "g_1", Order: 5, Time: 50})
	for _, c := range []struct {
		order, time uint64
		left        int
	}{{5, 50, 1}, {6, 60, 1}, {3, 70, 0}} {
		if rs.dropIfUndone(group, "g_1", c.order, c.time); len(rs.by) != c.left {
			t.Errorf("after order %d, %d marks are left", c.order, len(rs.by))
		}
	}
}
