package session

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// count counts the trace lines with the prefix, and clears the trace.
func (s *scene) count(prefix string) (n int) {
	for _, line := range s.trace {
		if strings.HasPrefix(line, prefix) {
			n++
		}
	}
	s.trace = nil
	return n
}

// A client that exceeds the frame rate is not read until the rate has caught up, and then
// continues.
func TestFloodIsThrottled(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	flood := strings.Repeat("{\"ping\":{}}\n", limits.FrameCount)
	messages := 0
	for ; s.count("pause") == 0; messages++ {
		if messages > 100 {
			t.Fatal("the client is never throttled")
		}
		s.write(flood)
	}
	if sent := messages * limits.FrameCount; sent < DefaultConfig().Limits.Frames.Burst {
		t.Errorf("it is throttled after %d frames, fewer than its burst", sent)
	}
	s.g.Sweep()
	s.g.Flush()
	s.expect()
	s.now = s.now.Add(time.Second)
	s.g.Flush()
	s.expect("resume")
}

// A device that has spent most of its burst sends at low priority until the budget recovers.
func TestHeavySendersGetLowPriority(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	want := func(id byte, unhurried bool) {
		t.Helper()
		s.write(sendLine(id))
		if m := s.told[len(s.told)-1].(*nodepb.Send); m.GetId()[15] != id || m.GetUnhurried() != unhurried {
			t.Errorf("send %d: %v", id, m)
		}
	}
	want(1, false)
	for range DefaultConfig().Limits.Frames.Burst * 8 / 10 {
		s.write(`{"ping":{}}`)
	}
	want(2, true)
	s.now = s.now.Add(time.Second)
	want(3, false)
}

// Frames that do not fit the schema cost far more to check than their length suggests.
func TestBrokenFramesCountMore(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	broken := `{"hello":{"token":"` + strings.Repeat("x", 400<<10) + `","x":1}}`
	good := sendLine(1)
	for range 8 {
		s.write(good)
	}
	if s.count("pause") != 0 {
		t.Error("good frames are throttled")
	}
	for range 4 {
		s.write(broken)
	}
	if s.count("pause") != 1 {
		t.Error("1.6 MB of broken frames are read in a row")
	}
}

// Frames that are refused are work as well, most of it an actor's.
func TestRefusedFramesCountMore(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	messages := 0
	for ; s.count("pause") == 0; messages++ {
		if messages > 8 {
			t.Fatal("thousands of acks of what was never delivered are read in a row")
		}
		s.write(strings.Repeat("{\"ack\":{\"seq\":\"9\"}}\n", limits.FrameCount))
	}
}

// Starting or ending a watch costs one request to an actor for each user.
func TestWatchIsWork(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	rounds := 0
	for ; s.count("pause") == 0; rounds++ {
		if rounds > 16 {
			t.Fatal("thousands of actors are asked in a row")
		}
		var users []string
		for i := range 64 {
			users = append(users, fmt.Sprintf("%q", fmt.Sprintf("u%d-%d", rounds, i)))
		}
		s.write(`{"watch":{"users":[` + strings.Join(users, ",") + `]}}`)
	}
	if rounds < 4 {
		t.Errorf("it is throttled after %d lists of 64", rounds)
	}
}

// Messages of the largest size are not read as fast as they come.
func TestLargeMessagesAreThrottled(t *testing.T) {
	if l := DefaultConfig().Limits.costLimit(); l.PerSecond != 1<<20 || l.Burst != 4<<20 {
		t.Errorf("%.0f bytes a second, %.0f at once", l.PerSecond, l.Burst)
	}
	s := newScene(t, nil)
	s.attach()
	signal := `{"signalTo":{"to":{"user":"bob"},"bytes":"` + strings.Repeat("A", 8<<10) + "\"}}\n"
	messages := 0
	for ; s.count("pause") == 0; messages++ {
		if messages > 32 {
			t.Fatal("megabytes are read in a row")
		}
		s.write(strings.Repeat(signal, 32))
	}
}

// A session that is throttled and holds frames stays paused until both have ended.
func TestThrottledAndHeld(t *testing.T) {
	s := newScene(t, func(c *Config) { c.Limits.InFlight = 1; c.Limits.Frames = Rate{10, 100} })
	s.attach()
	s.write(sendLine(1), sendLine(2))
	s.write(strings.Repeat("{\"ping\":{}}\n", 500), strings.Repeat("{\"nope\":{}}\n", 12))
	s.g.Message(7, 0, []byte(`{"nope":"`+strings.Repeat("x", 400<<10)+`"}`))
	s.g.Message(7, 0, []byte(`{"nope":"`+strings.Repeat("x", 400<<10)+`"}`))
	if !s.g.table.find(7).throttled {
		t.Fatal("it is not throttled")
	}
	s.trace = nil
	s.now = s.now.Add(time.Hour)
	s.g.Flush()
	s.expect() // send 2 is still held, and all behind it
	s.reply(&nodepb.Sent{Tag: s.tagOf(1), Order: 1, Time: 1})
	if s.count("resume") != 1 {
		t.Error("not read again")
	}
}

// Before hello, a client may send only a few invalid frames.
func TestBrokenFramesBeforeHello(t *testing.T) {
	s := newScene(t, nil)
	s.open()
	for range limits.BrokenHellos {
		s.write(`{"hello":{"tokn":"good"}}`)
	}
	if n := s.count("< {\"error\""); n != limits.BrokenHellos {
		t.Errorf("%d errors", n)
	}
	s.write(`{"hello":{"tokn":"good"}}`, `{"hello":{"tokn":"good"}}`)
	s.expect("close 4100 too many malformed frames before hello")
}

// A watch of many users takes as much of the rate as many watches.
func TestWatchOfManyCountsMore(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	watch := func(round int) {
		var users []string
		for i := range limits.Watched {
			users = append(users, fmt.Sprintf("%q", fmt.Sprintf("u%d-%d", round, i)))
		}
		s.write(`{"watch":{"users":[` + strings.Join(users, ",") + `]}}`)
	}
	for round := range 20 {
		watch(round)
	}
	told := 0
	for _, line := range s.trace {
		if strings.HasSuffix(line, ": watch") {
			told++
		}
	}
	if told > 8*limits.Watched || told < limits.Watched {
		t.Errorf("%d users were asked about", told)
	}
	s.now = s.now.Add(10 * time.Second)
	s.trace = nil
	watch(99)
	if s.count("< {\"error\"") != 0 {
		t.Error("refused after a pause")
	}
}

// Typing and signals do not pile up for a device that reads slowly.
func TestTypingAndSignalsAreDroppedForASlowReader(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	ring := &nodepb.Ring{From: &nodepb.Origin{User: "bob", Device: 1}, Bytes: []byte("x")}
	notice := &nodepb.Notice{From: &nodepb.Origin{User: "bob", Device: 1}, On: true}
	s.reply(ring)
	s.reply(notice)
	if len(s.trace) != 2 {
		t.Errorf("%v", s.trace)
	}
	s.trace, s.pending = nil, 100<<10
	s.reply(ring)
	s.reply(notice)
	s.expect()
	s.reply(push(t, 0, 1))
	s.expect(`< {"deliver":{"seq":"1"…`)
}

// reconnect connects the client again, and reports whether it is read.
func (s *scene) reconnect() (read bool) {
	s.g.Closed(7)
	s.trace = nil
	s.open()
	s.write(`{"ref":1,"hello":{"token":"good"}}`)
	s.reply(&nodepb.Attached{Session: 5})
	s.reply(&nodepb.Page{Session: 5, End: true})
	return s.count("pause") == 0
}

// A device whose connections keep ending within a message is throttled; one whose connection
// breaks now and then is not.
func TestUnfinishedMessagesAreCharged(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	for range 20 {
		s.g.Unfinished(7)
		if !s.reconnect() {
			t.Fatal("a connection that breaks every other second keeps it from being read")
		}
		s.now = s.now.Add(2 * time.Second)
	}
	for range 100 {
		s.g.Unfinished(7)
	}
	if s.reconnect() {
		t.Error("repeated unfinished messages are not throttled")
	}
	s.now = s.now.Add(time.Minute)
	s.g.Flush()
	s.expect("resume")
}

// Reconnecting does not avoid the cost of a malformed message.
func TestMalformedMessagesAreCharged(t *testing.T) {
	for name, write := range map[string]func(s *scene){
		"not JSON":           func(s *scene) { s.write(strings.Repeat("[", 400<<10)) },
		"the other encoding": func(s *scene) { s.g.Message(7, frames.Protobuf, make([]byte, 400<<10)) },
	} {
		s := newScene(t, nil)
		s.attach()
		write(s)
		if s.count("close 4100") != 1 {
			t.Errorf("%s: not closed", name)
		}
		if s.reconnect() {
			t.Errorf("%s: read again at once", name)
		}
	}
}

// A device that causes one protocol error after another is throttled; an occasional error is
// not.
func TestProtocolErrorsAreCharged(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	for i := range 20 {
		s.write(`{"hello":{"token":"good"}}`)
		if n := s.count("close 4100"); n != 1 {
			t.Fatalf("session %d was closed %d times", i, n)
		}
		if !s.reconnect() {
			if i < 4 {
				t.Errorf("not read after %d sessions", i+1)
			}
			return
		}
	}
	t.Error("repeated protocol errors are not throttled")
}
