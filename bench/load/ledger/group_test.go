package ledger

import "testing"

// A fault at one member is counted, although the other has everything.
func TestGroupFlow(t *testing.T) {
	const start = "send; send; sent 1 2; sent 2 3; get 0 1 2; get 0 2 3; ack 0;"
	for _, c := range []struct {
		name, script string
		want         Tally
	}{
		{"all is well", "get 1 1 2; get 1 2 3; ack 1; receipt 3", Tally{}},
		{"missing", "get 1 2 3; ack 1; receipt 3", Tally{Missing: 1}},
		{"twice, in place of another member", "get 0 2 3; get 1 1 2; ack 1; receipt 2", Tally{Duplicates: 1, Missing: 1}},
		{"overtaken", "get 1 2 3; get 1 1 2; ack 1; receipt 3", Tally{OutOfOrder: 1, Missing: 1}},
		{"another order", "get 1 1 2; get 1 2 4; ack 1; receipt 3", Tally{OutOfOrder: 1}},
		{"never sent", "get 1 1 2; get 1 2 3; get 1 3 4; ack 1; receipt 3", Tally{Phantoms: 1}},
		{"a receipt before the last ack", "get 1 1 2; get 1 2 3; receipt 3", Tally{BadReceipts: 1}},
		{"no receipt", "get 1 1 2; get 1 2 3; ack 1; receipt 2", Tally{Unreceipted: 1}},
	} {
		var l Ledger
		play(&l, l.AddGroupFlow(2, 1), start+c.script)
		got := l.Audit()
		got.Sent, got.Accepted, got.Delivered, got.Receipted, got.Receipts = 0, 0, 0, 0, 0
		if got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}

// Only the last member's delivery completes a message.
func TestReachedAll(t *testing.T) {
	var l Ledger
	f := l.AddGroupFlow(2, 1)
	if play(&l, f, "send; get 1 1 2"); l.ReachedAll(f, 1) {
		t.Error("one member of two counts as all")
	}
	if play(&l, f, "get 0 1 2"); !l.ReachedAll(f, 1) {
		t.Error("both members do not count as all")
	}
}

// A post is done without a receipt, but only once every subscriber has it.
func TestChannelFlow(t *testing.T) {
	var l Ledger
	f := l.AddChannelFlow(2, 1)
	if play(&l, f, "send; sent 1 2; get 0 1 2"); l.Audit().Missing != 1 || l.Open() != 1 {
		t.Errorf("one of two subscribers has the post: %d open, %+v", l.Open(), l.Audit())
	}
	if play(&l, f, "get 1 1 2"); l.Audit().Wrong() != 0 || l.Open() != 0 {
		t.Errorf("both have it: %d open, %+v", l.Open(), l.Audit())
	}
}
