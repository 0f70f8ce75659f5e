package poll

import (
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// slowLoop returns a loop in which each read takes a millisecond. order lists the connections as
// they are read.
func slowLoop(t *testing.T) (l *Loop, w *recorder, order *[]ID, sleep func(time.Duration)) {
	now := time.Unix(1_700_000_000, 0)
	l, w = newLoop(t, Config{Round: 4 * time.Millisecond, Clock: func() time.Time { return now }})
	order = &[]ID{}
	w.onData = func(id ID) {
		*order = append(*order, id)
		now = now.Add(time.Millisecond)
	}
	return l, w, order, func(d time.Duration) { now = now.Add(d) }
}

// A round reads only for its time budget, however many connections have input, and the next round
// continues where it stopped.
func TestRoundsAreBounded(t *testing.T) {
	l, _, order, _ := slowLoop(t)
	const conns = 40
	var ids []ID
	for range conns {
		id, peer := pair(t, l)
		ids = append(ids, id)
		say(t, peer, "hello")
	}
	begin := time.Now()
	for round := 0; len(*order) < conns; round++ {
		before := len(*order)
		if err := l.Wait(time.Second); err != nil { // nothing is to be waited for
			t.Fatal(err)
		}
		if n := len(*order) - before; n < 1 || n > 5 {
			t.Fatalf("round %d has read %d connections", round, n)
		}
	}
	if !slices.Equal(*order, ids) {
		t.Errorf("read in the order %v, not %v", *order, ids)
	}
	if took := time.Since(begin); took > 5*time.Second {
		t.Errorf("it has waited with something to read: %v", took)
	}
	waits := 0
	for before := time.Now(); time.Since(before) < time.Second; waits++ {
		if err := l.Wait(time.Second); err != nil {
			t.Fatal(err)
		}
	}
	if waits > 20 { // a signal may end one
		t.Errorf("it does not wait when all is read: %d times in a second", waits)
	}
}

// The same in bytes: CPU time lost to other processes must not make a round read less.
func TestRoundsAreBoundedInBytes(t *testing.T) {
	l, w := newLoop(t, Config{RoundBytes: 10 * turnCost})
	for range 40 {
		_, peer := pair(t, l)
		say(t, peer, strings.Repeat("x", turnCost))
	}
	for round := range 8 {
		before := len(w.got)
		wait(t, l)
		if n := len(w.got) - before; n != 5 {
			t.Errorf("round %d has read %d connections, not 5", round, n)
		}
	}
}

// A loop with a million sessions reads 33,000 heartbeats a second, also while other work makes its rounds long.
func TestHeartbeatsCountLessThanMessages(t *testing.T) {
	for name, c := range map[string]struct {
		idle        time.Duration
		bytes, want int
	}{
		"heartbeats":              {time.Minute, 32, 64},
		"messages":                {time.Minute, 200, 6},
		"pings of the busy peers": {0, 32, 6},
	} {
		now := time.Unix(1_700_000_000, 0)
		l, w := newLoop(t, Config{RoundBytes: 6 * turnCost, Clock: func() time.Time { return now }})
		for range 100 {
			_, peer := pair(t, l)
			say(t, peer, strings.Repeat("x", c.bytes))
		}
		now = now.Add(c.idle)
		if wait(t, l); len(w.got) != c.want {
			t.Errorf("%s: a round has read %d, not %d", name, len(w.got), c.want)
		}
	}
}

// A connection with more than a share waits for the others.
func TestShareOfEach(t *testing.T) {
	l, w, order, _ := slowLoop(t)
	greedy, peer := pair(t, l)
	say(t, peer, strings.Repeat("x", 5*share))
	var modest []ID
	for range 3 {
		id, peer := pair(t, l)
		modest = append(modest, id)
		say(t, peer, "hello")
	}
	for range 10 {
		wait(t, l)
	}
	want := slices.Concat([]ID{greedy}, modest, []ID{greedy, greedy, greedy, greedy})
	if !slices.Equal(*order, want) || len(w.got[greedy]) != 5*share {
		t.Errorf("read in the order %v, not %v; %d bytes", *order, want, len(w.got[greedy]))
	}
}

// An occasional message does not wait for all busy connections, even on a node so far behind
// that each is read once a second.
func TestQuietComeFirst(t *testing.T) {
	l, _, order, sleep := slowLoop(t)
	quiet, quietPeer := pair(t, l)
	var busy []int
	for range 40 {
		_, peer := pair(t, l)
		busy = append(busy, peer)
	}
	ping := func(round int) {
		t.Helper()
		sleep(time.Second)
		say(t, quietPeer, "ping")
		*order = nil
		wait(t, l)
		if len(*order) == 0 || (*order)[0] != quiet {
			t.Errorf("round %d: read were %v, not first %v", round, *order, quiet)
		}
	}
	sleep(10 * time.Second)
	for _, peer := range busy {
		say(t, peer, strings.Repeat("x", 8<<10))
	}
	for range 20 {
		wait(t, l)
	}
	for round := range 5 {
		for _, peer := range busy {
			say(t, peer, strings.Repeat("x", 8<<10))
		}
		ping(round)
		for range 20 {
			wait(t, l)
		}
	}
}

// The pace of one connection: bytes and pauses, and whether it is quiet then.
func TestPace(t *testing.T) {
	second := uint16(time.Second / paceTick)
	for name, c := range map[string]struct {
		bytes int
		after uint16
		quiet bool
	}{
		"at once":                    {200, 0, true},
		"a ping, a moment later":     {40, 7, true},
		"a long one, soon after":     {3200, second / 4, false},
		"a message, a second":        {3200, second, true},
		"a megabyte, four seconds":   {1 << 20, paceMax, true},
		"a megabyte, nearly":         {1 << 20, paceMax - paceBurst, false},
		"half of the ticks later":    {1 << 20, 1 << 15, true},
		"nothing read, nothing owed": {0, 1, true},
	} {
		for _, now := range []uint16{0, 1000, 1<<16 - 10} {
			s := slot{paced: now}
			if !s.isQuiet(now) {
				t.Fatal("it begins as busy")
			}
			if s.pace(now, c.bytes); s.isQuiet(now+c.after) != c.quiet {
				t.Errorf("%s, at %d: quiet is %v", name, now, !c.quiet)
			}
		}
	}
}

// A quiet connection does not wait for the busy ones to finish their round.
func TestQuietEndTheRoundOfTheBusy(t *testing.T) {
	l, w, order, sleep := slowLoop(t) // of 4 ms, in which each read takes one
	quiet, quietPeer := pair(t, l)
	busy := map[ID]bool{}
	var peers []int
	for range 8 {
		id, peer := pair(t, l)
		busy[id] = true
		peers = append(peers, peer)
	}
	sleep(10 * time.Second)
	for _, peer := range peers {
		say(t, peer, strings.Repeat("x", 4*share))
	}
	for range 4 { // none of them is quiet any more
		wait(t, l)
	}
	read := w.onData
	w.onData = func(id ID) {
		if read(id); len(*order) == 1 {
			say(t, quietPeer, "ping")
		}
	}
	*order = nil
	wait(t, l)
	if len(*order) != 1 || !busy[(*order)[0]] {
		t.Errorf("read were %v, before the quiet %v", *order, quiet)
	}
	wait(t, l)
	if len(*order) != 3 || (*order)[1] != quiet || !busy[(*order)[2]] {
		t.Errorf("then %v: not the quiet %v and one busy", (*order)[1:], quiet)
	}
}

// One quiet connection does not cut every round short on a node that is behind.
func TestManyBusyGetMoreOfARound(t *testing.T) {
	l, _, order, sleep := slowLoop(t)
	quiet, quietPeer := pair(t, l)
	sleep(10 * time.Second)
	for range 4 * busyPerSlice {
		_, peer := pair(t, l)
		say(t, peer, "hello")
	}
	say(t, quietPeer, "ping")
	if wait(t, l); len(*order) != 4 || (*order)[0] != quiet {
		t.Errorf("read were %v: not the quiet %v and three others", *order, quiet)
	}
}

// Busy connections make progress however many quiet ones there are.
func TestBusyConnectionsMakeProgress(t *testing.T) {
	l, _, order, sleep := slowLoop(t)
	busy, busyPeer := pair(t, l)
	var crowd []int
	for range 50 {
		_, peer := pair(t, l)
		crowd = append(crowd, peer)
	}
	sleep(10 * time.Second)
	say(t, busyPeer, strings.Repeat("x", paceBurst*paceBytes))
	wait(t, l)
	for _, peer := range crowd {
		say(t, peer, "ping")
	}
	say(t, busyPeer, "y")
	*order = nil
	wait(t, l)
	if !slices.Contains(*order, busy) || len(*order) < 3 {
		t.Errorf("read were %v, of which none is %v", *order, busy)
	}
}

// The kernel reports the end of a stream once, together with the data before it. Neither may be
// missed, whenever it arrives.
func TestEndBehindData(t *testing.T) {
	for name, when := range map[string]func(l *Loop, id ID, end func()){
		"with the data":  func(l *Loop, _ ID, end func()) { end(); _ = l.Wait(0) },
		"after the data": func(l *Loop, _ ID, end func()) { _ = l.Wait(0); end(); _ = l.Wait(0) },
		"while it is read": func(l *Loop, _ ID, end func()) {
			l.handler.(*recorder).onData = func(ID) { end() }
			_ = l.Wait(0)
			_ = l.Wait(0)
		},
		"while paused": func(l *Loop, id ID, end func()) {
			l.Pause(id)
			end()
			_ = l.Wait(0)
			l.Resume(id)
			_ = l.Wait(0)
		},
		"paused while listed": func(l *Loop, id ID, end func()) {
			end()
			s := l.conns.get(id)
			l.list(id, s)
			l.Pause(id)
			_ = l.Wait(0)
			l.Resume(id)
			_ = l.Wait(0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			l, w := newLoop(t, Config{})
			id, peer := pair(t, l)
			say(t, peer, "the last words")
			when(l, id, func() { _ = unix.Shutdown(peer, unix.SHUT_WR) })
			if w.got[id] != "the last words" || w.gone[id] != io.EOF {
				t.Errorf("%q, %v", w.got[id], w.gone[id])
			}
		})
	}
}

// A write larger than one system call takes reaches a peer that keeps reading.
func TestLongWritesComplete(t *testing.T) {
	l, _ := newLoop(t, Config{})
	id, peer := pair(t, l)
	fd := int(l.conns.get(id).fd)
	if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUFFORCE, 64<<20); err != nil {
		t.Skip("the kernel's buffer cannot be made larger than what is written at once:", err)
	}
	const size = 3 * writesInARow * vectorMax * chunkMax
	unit := make([]byte, chunkMax)
	for range size / len(unit) {
		l.Write(id, nil, unit)
	}
	l.Flush()
	if left := l.Pending(id); left == 0 || l.conns.get(id).flags&blocked != 0 {
		t.Fatalf("%d bytes are left, flags %b: nothing is tested", left, l.conns.get(id).flags)
	}
	got := 0
	buf := make([]byte, 1<<20)
	for got < size {
		if err := l.Wait(time.Second); err != nil {
			t.Fatal(err)
		}
		l.Flush()
		before := got
		for {
			n, err := unix.Read(peer, buf)
			if err != nil {
				break
			}
			got += n
		}
		if got == before {
			t.Fatalf("%d of %d bytes arrived", got, size)
		}
	}
}

// When a proxy dies, a client that stays must not wait for the ended connections, which are no overload either.
func TestOpenConnectionsOvertakeEndedOnes(t *testing.T) {
	const leavers = 100
	l, w := newLoop(t, Config{Events: 8, RoundBytes: 16 * turnCost})
	stays, peer := pair(t, l)
	for range leavers {
		_, peer := pair(t, l)
		say(t, peer, "last words")
		if err := unix.Shutdown(peer, unix.SHUT_WR); err != nil {
			t.Fatal(err)
		}
	}
	say(t, peer, "hello")

	wait(t, l)
	if w.got[stays] != "hello" || len(w.gone) > 16 || l.Backlog().Items != 0 {
		t.Errorf("the first round read %q, ended %d connections, and left a backlog of %d", w.got[stays], len(w.gone), l.Backlog().Items)
	}
	for range leavers {
		wait(t, l)
	}
	if len(w.gone) != leavers || len(w.got) != leavers+1 {
		t.Errorf("%d of %d connections have ended, and %d were read", len(w.gone), leavers, len(w.got)-1)
	}
}

// A loop that reads all that it fetches has no Backlog, however many events wait in the kernel. Behind sees those.
func TestBehindSeesEventsInTheKernel(t *testing.T) {
	now := time.Now()
	l, _ := newLoop(t, Config{Events: 4, Clock: func() time.Time { return now }})
	for range 10 {
		_, peer := pair(t, l)
		say(t, peer, "ping")
	}
	for round, want := range []time.Duration{time.Minute, 2 * time.Minute, 0} {
		now = now.Add(time.Minute)
		wait(t, l)
		if got := l.Behind(); got != want {
			t.Errorf("after round %d it is %v behind, want %v", round, got, want)
		}
	}
}
