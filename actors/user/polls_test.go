package user

import (
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Signals wait only for a device that polls, only briefly, and only the newest of them.
func TestSignalsWaitForTheNextPoll(t *testing.T) {
	s := newState("bob", &kind{})
	d := s.devices.add(&storepb.DeviceRow{Device: 1}, 0)
	s.step = &step{ctx: actor.Context{Now: 1, Level: feature.Newest}}
	signal := func(n, size int) {
		for i := range n {
			s.polls.keep(d, &nodepb.Ring{Bytes: append(make([]byte, size), byte(i))})
		}
	}
	poll := func(why string, want int) []*nodepb.Ephemeral {
		t.Helper()
		got := s.polls.take(d, &nodepb.List{Ephemeral: true})
		if len(got) != want {
			t.Fatalf("%s: %d signals, want %d", why, len(got), want)
		}
		return got
	}
	signal(1, 0)
	poll("before the first poll", 0)
	signal(limits.PolledEphemeral+1, 0)
	if s.polls.take(d, &nodepb.List{}) != nil {
		t.Error("a poll got signals without asking")
	}
	if first := poll("too many", limits.PolledEphemeral)[0].GetRing().GetBytes(); first[0] != 1 {
		t.Errorf("the first is signal %d", first[0])
	}
	poll("the second time", 0)
	signal(20, limits.Signal-1)
	poll("too large", limits.PolledEphemeralBytes/limits.Signal-1)
	signal(1, 0)
	s.ctx.Now = s.polls.polledUntil()
	poll("too late", 0)

	signal(1, 0)
	for _, text := range []string{"a", "ab"} {
		s.polls.keep(d, &nodepb.Notice{Id: []byte{1}, Draft: text})
	}
	if got := poll("a draft replaces the one before", 2)[1]; got.GetNotice().GetDraft() != "ab" {
		t.Errorf("the draft is %v", got)
	}

	// After hibernation only the waiting poll is known.
	d.polled, s.polls.parked = nil, []actor.Attachment{{Conn: 7, Device: 1}}
	signal(2, 0)
	if len(s.polls.parked) != 0 || len(s.out.Effects) != 1 {
		t.Errorf("the poll was not woken once: %v", s.out.Effects)
	}
	poll("after a wait", 2)
}
