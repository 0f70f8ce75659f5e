package porch

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/rookery-im/rookery/internal/limits"
)

func newLines() *lines { return &lines{of: map[netip.Prefix]*line{}} }

// stand has callers join, numbered from fd on.
func (ls *lines) stand(fd int, from ...string) {
	for i, a := range from {
		c := &caller{fd: fd + i}
		ls.arrive(c)
		ls.join(c, netip.MustParseAddr(a))
	}
}

// drain lets in by one kind of turn until nobody comes.
func (ls *lines) drain(by Turn) (fds []int) {
	admit := func(t Turn) bool { return t == by }
	for c := ls.next(admit); c != nil; c = ls.next(admit) {
		fds = append(fds, c.fd)
	}
	return fds
}

func TestNetworksTakeTurns(t *testing.T) {
	ls := newLines()
	ls.stand(1, "192.0.2.1", "192.0.2.2", "::ffff:192.0.2.3", "2001:db8:1:1::1", "2001:db8:1:2::1", "198.51.100.1")
	if got := ls.drain(InTurn); !slices.Equal(got, []int{1, 4, 6, 2, 5, 3}) {
		t.Error(got)
	}
}

func TestOneOfANetworkGoesAhead(t *testing.T) {
	ls := newLines()
	ls.stand(1, "192.0.2.1", "192.0.2.2", "198.51.100.1")
	if got := ls.drain(Ahead); !slices.Equal(got, []int{1, 3}) {
		t.Error(got)
	}
	ls.stand(4, "198.51.100.1")
	if got := ls.drain(Ahead); got != nil {
		t.Errorf("to come one at a time is a way ahead: %v", got)
	}
}

func TestWhoMakesRoom(t *testing.T) {
	for _, c := range []struct {
		name           string
		networks, each int
		mute           bool // does, and none in line
	}{
		{"a burst", 1, flood, true}, {"a crowd from everywhere", flood, 2, true},
		{"a flood", 1, flood + 1, false}, {"a flood of several networks", 3, flood, false},
	} {
		ls, mute := newLines(), &caller{}
		ls.arrive(mute)
		for i := range c.networks * c.each {
			ls.stand(1, fmt.Sprintf("2001:db8:%x::1", i%c.networks))
		}
		if got := ls.dispensable(mute.came); got == nil || (got == mute) != c.mute {
			t.Errorf("%s: %v", c.name, got)
		}
		if ls.dispensable(mute.came.Add(-1)) != nil {
			t.Errorf("%s: within the grace", c.name)
		}
	}
}

func TestLinesAreBoundedInBytesAndTime(t *testing.T) {
	ls := newLines()
	weigh := func(from string, bytes int) bool {
		ls.stand(1, from)
		return ls.weigh(ls.waiting.Back().Value.(*caller), bytes)
	}
	got := []bool{weigh("192.0.2.1", limits.PorchUnread/4*3), weigh("192.0.2.1", 100), weigh("192.0.2.1", 1<<20), weigh("198.51.100.1", 1<<20), weigh("203.0.113.1", limits.PorchUnread/4)}
	if !slices.Equal(got, []bool{true, true, false, true, false}) {
		t.Errorf("room for them: %v", got)
	}
	if later := (time.Time{}).Add(2 * time.Second); ls.overdue(later, time.Second) == nil || ls.overdue(later, time.Second+1) != nil {
		t.Error("they may wait for longer, or shorter")
	}
	if ls.drain(InTurn); ls.bytes != 0 {
		t.Errorf("%d bytes are left", ls.bytes)
	}
}

// Whatever happens, everybody who stays in line comes in once, and lines do not pile up.
func TestNobodyIsForgotten(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		ls, here := newLines(), []*caller{}
		out := func(c *caller) { here = slices.DeleteFunc(here, func(o *caller) bool { return o == c }) }
		t.Repeat(map[string]func(*rapid.T){
			"join": func(t *rapid.T) {
				c := &caller{}
				ls.arrive(c)
				ls.join(c, netip.AddrFrom4([4]byte{10, 0, rapid.ByteMax(4).Draw(t, "network"), 1}))
				here = append(here, c)
			},
			"leave": func(t *rapid.T) {
				if len(here) > 0 {
					c := here[rapid.IntRange(0, len(here)-1).Draw(t, "who")]
					ls.leave(c)
					out(c)
				}
			},
			"next": func(t *rapid.T) {
				by := rapid.SampledFrom([]Turn{InTurn, Ahead}).Draw(t, "by")
				out(ls.next(func(t Turn) bool { return t == by }))
			},
		})
		if n, came := ls.len(), len(ls.drain(InTurn)); n != len(here) || came != n {
			t.Fatalf("%d wait, %d are counted, %d come in", len(here), n, came)
		}
		ls.stand(0, "192.0.2.1")
		if ls.drain(InTurn); len(ls.of) != 1 || ls.turns.Len() != 1 {
			t.Fatalf("%d lines are left", len(ls.of))
		}
	})
}
