package main

import (
	"fmt"
	"testing"

	"github.com/rookery-im/rookery/bench/load/ledger"
)

// Each protocol accounts for a group message at every member, so a fault at one of them shows.
func TestGroupMessages(t *testing.T) {
	type arrival struct {
		user   int
		number uint64
	}
	for _, p := range []struct {
		name        string
		newProtocol func() protocol
		encode      func(payload []byte) []byte
	}{
		{"nats", func() protocol { return &natsSubject{} }, func(b []byte) []byte { return fmt.Appendf(nil, "MSG g 1 %d\r\n%s\r\n", len(b), b) }},
		{"muc", func() protocol { return newMUC("h", 3) }, func(b []byte) []byte {
			return websocket("<message from='bench@conference.h/u0' type='groupchat'><body>" + string(b) + "</body></message>")
		}},
	} {
		for name, c := range map[string]struct {
			second []arrival // at the second member
			want   ledger.Tally
		}{
			"all is well":                       {[]arrival{{2, 1}, {2, 2}}, ledger.Tally{Delivered: 4}},
			"missing":                           {nil, ledger.Tally{Delivered: 2, Missing: 2}},
			"twice, in place of another member": {[]arrival{{1, 2}, {2, 1}}, ledger.Tally{Delivered: 3, Duplicates: 1, Missing: 1}},
			"overtaken":                         {[]arrival{{2, 2}, {2, 1}}, ledger.Tally{Delivered: 3, OutOfOrder: 1, Missing: 1}},
			"never sent":                        {[]arrival{{2, 1}, {2, 2}, {2, 3}}, ledger.Tally{Delivered: 4, Phantoms: 1}},
		} {
			f := fleetOf(t, p.newProtocol())
			f.conns, f.book.members = append(f.conns, f.conns[0]), make([]uint64, 2)
			f.post(0, f.now())
			f.post(0, f.now())
			for _, a := range append([]arrival{{1, 1}, {0, 1}, {0, 2}, {1, 2}}, c.second...) {
				if err := read(f, a.user, p.encode(f.appendPayload(nil, 0, a.number)), 7); err != nil {
					t.Fatalf("%s, %s: %v", p.name, name, err)
				}
			}
			c.want.Sent, c.want.Accepted = 2, 2
			if got := f.book.audit(); got != c.want {
				t.Errorf("%s, %s: got %+v, want %+v", p.name, name, got, c.want)
			}
		}
	}
}
