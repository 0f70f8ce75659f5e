package load

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/bench/load/endpoint"
	"github.com/rookery-im/rookery/transport/poll"
)

// liveEngine has devices that take the targets in turn, and count as connected.
func liveEngine(t *testing.T, devices, targets int) *Engine {
	t.Helper()
	if !poll.Supported {
		t.Skip("no epoll here")
	}
	e, err := NewEngine()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = e.loop.Stop() })
	s := Setup{Targets: make([]endpoint.Endpoint, targets), Payload: 16}
	for i := range devices {
		s.Users = append(s.Users, User{fmt.Sprint("user", i), []Device{{Number: 1}}})
	}
	if err := e.prepare(s); err != nil {
		t.Fatal(err)
	}
	for i := range e.conns {
		e.conns[i].want = true
		e.goLive(i, e.now())
	}
	return e
}

// A dead node's devices must not all go to one survivor. Their loss is expected, but that of any other device is not.
func TestDevicesOfADeadNodeSpread(t *testing.T) {
	e := liveEngine(t, 900, 3)
	e.obey(Order{ExpectCrash: new(2)})
	e.cut(Cut{Crashed: true})
	if e.lose(0, errNoPong); e.lost != 1 || e.live != 599 {
		t.Fatalf("%d connections count as lost, and %d are live", e.lost, e.live)
	}

	for k, due := range e.later {
		e.goLive(int(due.conn), e.crash.at+int64(k+1)*int64(time.Second))
	}
	got := e.crash.end()
	if len(got.Away) != 300 || got.Away[0] != time.Second || got.Away[299] != 300*time.Second {
		t.Errorf("away for %v", got.Away)
	}
	if to := got.ReturnedTo; min(to[0], to[1]) < 120 || to[2] != 0 {
		t.Errorf("the nodes took %v", to)
	}
}

// Random choices alone could keep a device among dead addresses.
func TestADeviceTriesEveryAddress(t *testing.T) {
	e := liveEngine(t, 20, 5)
	for i := range e.conns {
		var tried []uint16
		for range 5 {
			e.lose(i, errCrashed)
			e.conns[i].state = upgrading
			tried = append(tried, e.conns[i].target)
		}
		if slices.Sort(tried); len(slices.Compact(tried)) != 5 {
			t.Fatalf("device %d has tried only %v", i, tried)
		}
	}
}

// The others' worst second leaves out messages from and to the dead node's devices, also once those are back.
func TestWorstSecondOfTheOthers(t *testing.T) {
	e := liveEngine(t, 3, 3)
	e.obey(Order{ExpectCrash: new(2)})
	e.cut(Cut{Crashed: true})
	now := e.now()
	e.goLive(2, now)

	for range 1000 {
		e.crash.onDeliver(0, 1, time.Microsecond, now)
	}
	now += int64(2 * time.Second)
	e.crash.onDeliver(1, 0, time.Millisecond, now)
	e.crash.onDeliver(2, 0, time.Minute, now)
	e.crash.onDeliver(0, 2, time.Minute, now)
	if got := e.crash.end().OthersWorstP99; got != time.Millisecond {
		t.Errorf("the worst p99 is %v", got)
	}
}
