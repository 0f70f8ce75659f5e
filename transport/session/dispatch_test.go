package session

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// expensiveSends are numbered from 1, and need the slow JSON path.
func expensiveSends(n byte) (lines []string) {
	for id := range n {
		lines = append(lines, strings.Replace(sendLine(id+1), `"payload"`, `"ttl":"60s","payload"`, 1))
	}
	return lines
}

// The decoder's turns and the in-flight limit split the message at different places.
func TestExpensiveMessageStaysInOrder(t *testing.T) {
	const sends = 250
	s := newScene(t, nil)
	s.attach()
	data := []byte(strings.Join(expensiveSends(sends), "\n"))
	s.g.Message(7, frames.JSON, data)
	clear(data) // the gateway must not keep the buffer
	if taken := len(s.told) + len(s.g.table.find(7).active.held); taken > sends/2 {
		t.Fatalf("%d frames in one turn", taken)
	}
	if s.g.Flush(); !s.g.Due() {
		t.Error("the loop would sleep with something left to decode")
	}
	for id := range byte(sends) {
		if slices.Contains(s.trace, "resume") && len(s.told) < sends {
			t.Fatalf("read on after %d sends", len(s.told))
		}
		if got := s.told[id].(*nodepb.Send).GetId()[15]; got != id+1 {
			t.Fatalf("send %d in place %d", got, id+1)
		}
		s.reply(&nodepb.Sent{Tag: s.tagOf(id + 1), Order: uint64(id) + 1, Time: 1})
	}
	if s.count("resume") != 1 || s.g.throttle.undecoded != 0 || s.g.Due() {
		t.Errorf("not as before: %d bytes are kept", s.g.throttle.undecoded)
	}
}

func TestUndecodedBytesAreBounded(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	s.write(expensiveSends(250)...)
	if s.reconnect(); s.g.throttle.undecoded != 0 {
		t.Errorf("%d bytes outlive their session", s.g.throttle.undecoded)
	}
	s.g.throttle.undecoded = limits.Undecoded
	if s.write(expensiveSends(250)...); s.count("close 1013") != 1 {
		t.Error("kept beyond the bound")
	}
}

func TestMessageBeforeHelloGetsOneTurn(t *testing.T) {
	s := newScene(t, nil)
	s.open()
	s.write(`{"watch":{"users":[` + strings.Repeat(`"a",`, anonymousTokens) + `1]}}`)
	s.expect(`< {"error"…`, "close 4100 the message is too long and contains no valid hello")
}

// offend makes that many devices send bad acks whenever they are read, for two minutes. It
// returns the number of reads in the second minute.
func (s *scene) offend(devices uint64) (read int) {
	wrong := []byte(strings.Repeat("{\"ack\":{\"seq\":\"9\"}}\n", 16))
	for conn := range devices {
		s.g.table.add(&session{conn: 100 + conn, enc: frames.JSON, state: attached, user: fmt.Sprint("u", conn), device: 1})
	}
	for step := range 1200 {
		s.now = s.now.Add(100 * time.Millisecond)
		s.g.Flush()
		for conn := range devices {
			if !s.g.table.find(100 + conn).throttled {
				s.g.Message(100+conn, frames.JSON, wrong)
				read += step / 600
			}
		}
	}
	s.trace = nil
	return read
}

func TestOffendersHaveOneShareTogether(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	if one, many := newScene(t, nil).offend(1), s.offend(16); one == 0 || many > 2*one {
		t.Errorf("one is read %d times a minute, sixteen %d times", one, many)
	}
	for range 100 {
		s.write(`{"ack":{"seq":"9"}}`)
	}
	if s.count("pause") != 0 {
		t.Error("an innocent device is throttled for them")
	}
	s.write(strings.Repeat("{\"ack\":{\"seq\":\"9\"}}\n", 200))
	s.now = s.now.Add(time.Second)
	if s.g.Flush(); s.g.table.find(7).throttled {
		t.Error("a device that is overdrawn for the first time is throttled for them")
	}
}

// overdrawing is a frame whose cost takes more than 5 s to repay.
func overdrawing() string { return `{"x":"` + strings.Repeat("x", 400<<10) + `"}` }

func TestPostponedSendIsAnsweredInTime(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	s.write(overdrawing(), sendLine(1))
	s.now = s.now.Add(DefaultConfig().Answer)
	if s.g.Sweep(); s.count("close 1013") != 1 {
		t.Error("neither answered nor closed")
	}
}

func TestOverdrawnSessionsAreEvictedFirst(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	other := &session{conn: 8, enc: frames.JSON, state: attached, user: "mallory", device: 1}
	s.g.table.add(other)
	s.g.Message(8, frames.JSON, []byte(overdrawing()+strings.Repeat("\n", 64<<10)))
	s.g.throttle.undecoded = limits.Undecoded
	if s.write(expensiveSends(100)...); other.state != closing || s.g.table.find(7).state != attached {
		t.Errorf("the one is %v, the other %v", other.state, s.g.table.find(7).state)
	}
}

func TestBadHeartbeatsAreBrokenHellos(t *testing.T) {
	s := newScene(t, nil)
	s.open()
	for range limits.BrokenHellos + 1 {
		s.write(`{"hello":{"token":"good","heartbeat":"-1s"}}`)
	}
	if s.count("close 4100") != 1 {
		t.Error("bad heartbeats are answered without limit")
	}
}

func TestPostponedFramesAfterARefusedHello(t *testing.T) {
	s := newScene(t, nil)
	s.open()
	s.write(`{"hello":{"token":"good","client":"`+strings.Repeat("x", 300<<10)+`"}}`, sendLine(1))
	if s.reply(&nodepb.Attached{Error: fault.New(fault.Unavailable, "", "later")}); s.count("close 1013") != 1 {
		t.Error("not told to reconnect")
	}
}
