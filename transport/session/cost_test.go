package session

import (
	"net/netip"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/domain/limits"
)

// floodUntilPaused reports reads full of fragments until reading is paused, and
// returns how many fragments that took.
func (s *scene) floodUntilPaused() (fragments int) {
	s.t.Helper()
	for ; s.count("pause") == 0; fragments += 1000 {
		if fragments > 1_000_000 {
			s.t.Fatal("reading is never paused")
		}
		s.g.Overhead(7, 1000)
	}
	return fragments
}

func TestFragmentFloodPausesReading(t *testing.T) {
	for name, begin := range map[string]func(*scene){"before hello": (*scene).open, "attached": (*scene).attach} {
		s := newScene(t, nil)
		begin(s)
		if n := s.floodUntilPaused(); n < limits.Token || name == "before hello" && n > 4*limits.Token {
			t.Errorf("%s: paused after %d fragments", name, n)
		}
		s.g.Flush()
		s.expect()
		s.now = s.now.Add(time.Second)
		s.g.Flush()
		s.expect("resume")
	}
}

// Fragments and messages draw on one budget, which outlives the connection.
func TestFragmentsAreChargedToTheDevice(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	s.floodUntilPaused()
	if s.reconnect() {
		t.Error("a new connection is read at once")
	}
}

func TestFloodBeforeHelloDoesNotPauseOthers(t *testing.T) {
	s := newScene(t, nil)
	s.open()
	s.floodUntilPaused()
	s.g.Opened(8, netip.Addr{}, frames.JSON, "")
	s.g.Overhead(8, limits.Token)
	s.expect()
}

// A client sends the largest message every second in fragments of 125 bytes.
func TestOrdinaryFragmentsAreNotThrottled(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	blank := make([]byte, limits.Message)
	for i := range blank {
		blank[i] = ' '
	}
	for range 60 {
		s.g.Overhead(7, len(blank)/125)
		s.g.Message(7, frames.JSON, blank)
		s.now = s.now.Add(time.Second)
	}
	s.expect()
}

func TestHeartbeatDoesNotWakeASession(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	s.g.table.sweeps += idleSweeps
	s.g.table.sweep()
	if s.g.Overhead(7, 1); len(s.g.table.byConn) != 0 {
		t.Error("the session is awake")
	}
}
