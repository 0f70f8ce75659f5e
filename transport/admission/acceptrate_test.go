package admission

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"runtime"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// An idle node accepts without limit; a node under load accepts at the configured rate.
func TestAcceptRateAppliesOnlyUnderLoad(t *testing.T) {
	const perSecond, during = 500, 10 * time.Second
	var c clock
	for _, on := range []bool{false, true} {
		d := newAcceptLimiter(perSecond, c.now)
		d.loaded.Store(on)
		taken, each := 0, time.Millisecond
		for range during / each {
			for range 10 {
				if d.allow() {
					taken++
				}
			}
			c.advance(each)
		}
		least, most := 100_000, 100_000
		if on {
			least = int(perSecond * during.Seconds())
			most = least + perSecond/burstDivisor + 1
		}
		if taken < least || taken > most {
			t.Errorf("loaded %v: %d accepted, of ten a millisecond; want %d to %d", on, taken, least, most)
		}
	}
}

// The priority lane is bounded too, because some attackers have many subnets.
func TestPriorityLaneIsBounded(t *testing.T) {
	var c clock
	d, came := newAcceptLimiter(limits.AcceptRate, c.now), 0
	for range 9000 {
		if c.advance(time.Millisecond); d.allowPriority() {
			came++
		}
	}
	if want := 10 * limits.AcceptRate / priorityDivisor; came != want {
		t.Errorf("%d in 9 s, want %d", came, want)
	}
}

// Connections accepted while the node was idle leave no debt.
func TestIdleAcceptsLeaveNoDebt(t *testing.T) {
	g, c := newGate(1, limits.AcceptRate)
	for range 100_000 {
		g.rate.allow()
	}
	g.rate.loaded.Store(true)
	if g.rate.allow() {
		t.Error("the burst is not used up")
	}
	if c.advance(10 * time.Millisecond); !g.rate.allow() {
		t.Error("the next connection waits for more than 10 ms")
	}
}

// A mass reconnect to a busy node completes within seconds. Without credit the plain rate
// applies.
func TestReturningDevicesRaiseTheRate(t *testing.T) {
	const each, greeting = time.Millisecond, 100 // greeting: milliseconds from accept to hello
	for _, back := range []bool{true, false} {
		g, c := newGate(1, limits.AcceptRate)
		d := g.rate
		d.loaded.Store(true)
		total := 0
		var taken []int // in each millisecond
		for ms := range 5000 {
			n := 0
			for n < 20 && d.allow() { // what a node can take
				n++
			}
			total += n
			taken = append(taken, n)
			if ms >= greeting && back {
				for range taken[ms-greeting] {
					g.Returned()
				}
			}
			c.advance(each)
		}
		if back && total < 50_000 || !back && total > 5*limits.AcceptRate+limits.AcceptRate {
			t.Errorf("back %v: %d accepted within 5 s", back, total)
		}
	}
}

// Unused credit expires, or an attacker could use it.
func TestCreditExpires(t *testing.T) {
	g, c := newGate(1, limits.AcceptRate)
	d := g.rate
	d.loaded.Store(true)
	for range 10_000 {
		g.Returned()
	}
	c.advance((creditSeconds + 1) * time.Second)
	came := 0
	for d.allow() {
		came++
	}
	if came > limits.AcceptRate/burstDivisor+1 {
		t.Errorf("%d accepted at once", came)
	}
}

func TestLoadIsJudgedOncePerWindow(t *testing.T) {
	for messages, want := range map[int]bool{loadThreshold - 1: false, loadThreshold: true} {
		g, c := newGate(1, 1)
		if g.CountMessages(c.now(), messages); g.rate.loaded.Load() {
			t.Errorf("%d messages: judged too soon", messages)
		}
		if g.CountMessages(c.now().Add(loadWindow), 0); g.rate.loaded.Load() != want {
			t.Errorf("%d messages: want loaded %v", messages, want)
		}
		if g.CountMessages(c.now().Add(2*loadWindow), 0); g.rate.loaded.Load() {
			t.Errorf("%d messages: still loaded after an idle window", messages)
		}
	}
}

// loadedServer is under load, and has a burst of one connection.
func loadedServer(t *testing.T) (*server, *clock) {
	g, c := newGate(1, burstDivisor)
	g.rate.loaded.Store(true)
	return serveBehind(t, g, sayYes), c
}

func sayYes(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "yes") }

// A quarter of a second's connections may be less than one.
func TestLowestRateAdmits(t *testing.T) {
	g, c := newGate(1, 1)
	g.rate.loaded.Store(true)
	for second := range 3 {
		if c.advance(time.Second); !g.rate.allow() || g.rate.allow() {
			t.Errorf("second %d: not exactly one connection is accepted", second)
		}
	}
}

func TestConnectionWaitsForTheAcceptRate(t *testing.T) {
	h, c := loadedServer(t)
	h.answer(h.from(1, whole), "yes")
	second := h.from(1, whole)
	_ = second.SetReadDeadline(time.Now().Add(4 * retryInterval))
	if _, err := second.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("it was served at once: %v", err)
	}
	_ = second.SetReadDeadline(time.Now().Add(testTimeout))
	c.advance(time.Second / burstDivisor)
	h.answer(second, "yes")
}

// Neither silent connections nor the queue of another subnet delay a new client.
func TestFloodDelaysNoOtherSubnet(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the accept queue needs epoll")
	}
	h, _ := loadedServer(t)
	var silent []net.Conn
	for range 10 {
		silent = append(silent, h.from(1, ""))
	}
	h.answer(h.from(1, whole), "yes") // takes the only token
	for _, c := range silent {
		if _, err := io.WriteString(c, whole); err != nil {
			t.Fatal(err)
		}
	}
	h.answer(h.from(256+1, whole), "yes")
}

// Hellos that wait on any loop hold back new connections, except those of a quiet subnet.
func TestCongestionPausesAccepts(t *testing.T) {
	g, _ := newGate(1, limits.AcceptRate)
	g.SetCongested(3, true)
	g.SetCongested(0, false)
	if g.allow(normalLane) || !g.allow(priorityLane) {
		t.Error("the wrong lane is open")
	}
	if g.SetCongested(3, false); !g.allow(normalLane) {
		t.Error("accepts stay paused")
	}
}
