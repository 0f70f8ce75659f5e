package ledger

import "testing"

// A group's read receipt must come, and not before the last member has read.
func TestReadReceipts(t *testing.T) {
	for _, c := range []struct {
		name           string
		readers        int
		script         string
		early, missing uint64
	}{
		{"all is well", 2, "read 2 2; read 2 2", 0, 0},
		{"early", 1, "read 2 2", 1, 0},
		{"never", 2, "", 0, 1},
	} {
		var l Ledger
		f := l.AddGroupFlow(2, 1)
		play(&l, f, "send; sent 1 2; get 0 1 2; get 1 1 2; ack 0; ack 1; receipt 2")
		for r := range c.readers {
			l.AwaitRead(f, 2)
			l.Read(f, r, 2)
		}
		play(&l, f, c.script)
		if got := l.Audit(); got.BadReceipts != c.early || got.Unreceipted != c.missing || l.Open() != int(c.missing) {
			t.Errorf("%s: %d open, %+v", c.name, l.Open(), got)
		}
	}
}
