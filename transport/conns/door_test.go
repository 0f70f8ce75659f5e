package conns

import (
	"errors"
	"net"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/transport/poll"
	"github.com/rookery-im/rookery/transport/ws"
)

// A node without anybody who talks takes newcomers as fast as it can, however
// many; where somebody talks, at a pace, however fast they come.
func TestDoorPacesNewcomersWhilePeopleTalk(t *testing.T) {
	const perSecond, during = 500, 10 * time.Second
	var c clock
	cfg := Config{Newcomers: perSecond, Clock: c.now}.withDefaults()
	for _, on := range []bool{false, true} {
		d := newDoor(cfg)
		d.talk.on.Store(on)
		taken, each := 0, time.Millisecond
		for range during / each {
			for range 10 {
				if d.wait() == 0 {
					taken++
				}
			}
			c.advance(each)
		}
		least, most := 100_000, 100_000
		if on {
			least = int(perSecond * during.Seconds())
			most = least + perSecond/newcomersBurst + 1
		}
		if taken < least || taken > most {
			t.Errorf("talk %v: %d came in, of ten a millisecond; want %d to %d", on, taken, least, most)
		}
	}
}

// Those who go ahead are bounded as well: networks are not scarce to everybody.
func TestDoorLetsFewGoAhead(t *testing.T) {
	var c clock
	d, came := newDoor(Config{Clock: c.now}.withDefaults()), 0
	for range 9000 {
		if c.advance(time.Millisecond); d.letAhead() {
			came++
		}
	}
	if want := 10 * limits.Newcomers / aheadPart; came != want {
		t.Errorf("%d in 9 s, want %d", came, want)
	}
}

// A crowd that came in fast while nobody talked is no debt.
func TestDoorBearsNoGrudge(t *testing.T) {
	var c clock
	d := newDoor(Config{Clock: c.now}.withDefaults())
	for range 100_000 {
		d.wait()
	}
	d.talk.on.Store(true)
	if wait := d.wait(); wait == 0 || wait > 10*time.Millisecond {
		t.Errorf("the next waits for %v", wait)
	}
}

// A crowd that comes back to people who talk, with tokens, is in within seconds;
// whoever comes with one again and again is let in like a stranger.
func TestDoorOpensForThoseWhoComeBack(t *testing.T) {
	const each, greeting = time.Millisecond, 100 // greeting: milliseconds until one has said who it is
	for _, back := range []bool{true, false} {
		var c clock
		d := newDoor(Config{Clock: c.now}.withDefaults())
		d.talk.on.Store(true)
		total := 0
		var taken []int // in each millisecond
		for ms := range 5000 {
			n := 0
			for n < 20 && d.wait() == 0 { // what a node can take
				n++
			}
			total += n
			taken = append(taken, n)
			if ms >= greeting && back {
				for range taken[ms-greeting] {
					d.earn()
				}
			}
			c.advance(each)
		}
		if back && total < 50_000 || !back && total > 5*limits.Newcomers+limits.Newcomers {
			t.Errorf("back %v: %d came in within 5 s", back, total)
		}
	}
}

// What was earned is not kept for later: strangers would have it.
func TestDoorForgetsWhatIsEarned(t *testing.T) {
	var c clock
	d := newDoor(Config{Clock: c.now}.withDefaults())
	d.talk.on.Store(true)
	for range 10_000 {
		d.earn()
	}
	c.advance((doorCredit + 1) * time.Second)
	came := 0
	for d.wait() == 0 {
		came++
	}
	if came > limits.Newcomers/newcomersBurst+1 {
		t.Errorf("%d come in at once", came)
	}
}

// Whoever has just come does not talk yet: else a crowd that comes back after a
// restart would slow itself.
func TestTalkIsOfThoseWhoAreHere(t *testing.T) {
	const now = tick(10_000)
	fresh, long := now, now-ticks(talkHere)
	for _, c := range []struct {
		name string
		r    record
		n    int
		want bool
	}{
		{"people", record{flags: isKnown, pinged: long}, talkEnough, true},
		{"people who came together, and are pinged together", record{flags: isKnown | wasPinged, pinged: fresh}, talkEnough, true},
		{"few words", record{flags: isKnown, pinged: long}, talkEnough - 1, false},
		{"newcomers", record{flags: isKnown, pinged: fresh}, 1000, false},
		{"strangers", record{pinged: long}, 1000, false},
	} {
		talk := talk{since: now}
		for range c.n {
			talk.said(&c.r, now)
		}
		if talk.judge(now); talk.goesOn() {
			t.Errorf("%s: judged too soon", c.name)
		}
		later := now.after(talkLook)
		if talk.judge(later); talk.goesOn() != c.want {
			t.Errorf("%s: talk %v", c.name, !c.want)
		}
		if talk.judge(later.after(talkLook)); talk.goesOn() {
			t.Errorf("%s: it goes on for ever", c.name)
		}
	}
}

// Who came together is pinged together, and has not just come because of that.
func TestTalkGoesOnWhilePinged(t *testing.T) {
	n := start(t, Config{Heartbeat: talkHere}, &scribe{})
	c, id := n.open()
	n.on(func() { n.conns.Authenticated(id) })
	n.pass(talkHere)
	if op, _, err := c.read(); op != ws.Ping {
		t.Fatalf("%v, %v", op, err)
	}
	c.send("a word")
	n.next("message")
	n.on(func() {
		if n.conns.door.talk.messages != 1 {
			t.Error("it is not heard")
		}
	})
}

// Who is not let in waits, and comes in when it is time.
func TestDoorKeepsThemWaiting(t *testing.T) {
	n := start(t, Config{Newcomers: newcomersBurst}, &scribe{}) // a burst of one
	n.conns.door.talk.on.Store(true)                            // for as long as the clock stands still
	n.open()
	c := n.dialRaw()
	c.raw([]byte(request(Path)))
	_ = c.conn.SetReadDeadline(time.Now().Add(4 * doorLook))
	if b, err := c.in.Peek(1); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("it came in: %q, %v", b, err)
	}
	n.clock.advance(time.Second / newcomersBurst)
	if res := c.response(); res.StatusCode != http.StatusSwitchingProtocols {
		t.Errorf("%v", res.Status)
	}
	// The answer goes out before the connection is handed to the loop, which may
	// have ended by then.
	n.next("opened")
}

// Neither those who say nothing nor the line of another network stand before a newcomer.
func TestFloodsKeepNobodyElseWaiting(t *testing.T) {
	if !poll.Supported {
		t.Skip("no porch without epoll")
	}
	n := start(t, Config{Newcomers: newcomersBurst}, &scribe{})
	n.conns.door.talk.on.Store(true)
	var mute []*client
	for range 10 {
		mute = append(mute, n.dialRaw())
	}
	n.open() // the one turn that there is
	for _, c := range mute {
		c.raw([]byte(request(Path)))
	}
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 1, 1)}}
	elsewhere, err := d.Dial("tcp", mute[0].conn.RemoteAddr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer elsewhere.Close()
	if _, err := elsewhere.Write([]byte(request(Path))); err != nil {
		t.Fatal(err)
	}
	n.next("opened")
}
