package overload

import (
	"strconv"
	"testing"
	"time"
)

// reader is a node whose sends wait in its sockets, because one loop reads, refuses and
// carries them out. Its clients repeat a refused send when they are told to. Times are in milliseconds.
type reader struct {
	now      int
	unread   []send
	retries  map[int][]send
	owed     time.Duration // work that the last millisecond had no time for
	users    int
	detector Detector
	limiter  Limiter
}

// The reader has a capacity of 4 sends in a millisecond.
const acceptCost, refuseCost = 250 * time.Microsecond, 4 * time.Microsecond

// run offers so many sends in each millisecond.
func (r *reader) run(during, offered int) (accepted, refused int) {
	for end := r.now + during; r.now < end; r.now++ {
		clock := time.UnixMilli(int64(r.now))
		r.offer(offered)
		for ; r.owed < time.Millisecond && len(r.unread) > 0; r.unread = r.unread[1:] {
			s := r.unread[0]
			spread, ok := r.limiter.take(clock, Send{From: s.from, To: s.to})
			if ok {
				accepted, r.owed = accepted+1, r.owed+acceptCost
				continue
			}
			refused, r.owed = refused+1, r.owed+refuseCost
			s.at = r.now + int(soonestRetry.Milliseconds()) + refused*619%int(spread.Milliseconds())
			r.retries[s.at] = append(r.retries[s.at], s)
		}
		r.owed = max(0, r.owed-time.Millisecond)
		if r.now%int(Every.Milliseconds()) == 0 {
			r.limiter.Adjust(clock, r.detector.Observe(clock, Queues{Unread: backlog(r.unread, r.now)}))
		}
	}
	return accepted, refused
}

func (r *reader) offer(sends int) {
	for range sends {
		r.users++
		r.unread = append(r.unread, send{from: strconv.Itoa(r.users % 100_000), to: strconv.Itoa(r.users), at: r.now})
	}
	r.unread = append(r.unread, r.retries[r.now]...)
	delete(r.retries, r.now)
}

// Refusing takes time too, but does not displace the sends that the node can accept.
func TestUnreadOverloadKeepsTheNodeWorking(t *testing.T) {
	r := &reader{retries: map[int][]send{}}
	r.run(3000, 2)
	accepted, _ := r.run(8000, 40)
	if wait := backlog(r.unread, r.now).Wait; accepted < 22_400 || wait > burst {
		t.Errorf("%d are accepted with a capacity of 32,000, and the next has waited %v", accepted, wait)
	}
}

// A second's work in the sockets is a burst too.
func TestUnreadBurstIsNotRefused(t *testing.T) {
	for _, c := range []struct{ during, offered int }{{1, 4000}, {100, 44}, {1000, 8}, {4000, 5}} {
		r := &reader{retries: map[int][]send{}}
		r.run(3000, 2)
		_, during := r.run(c.during, c.offered)
		if _, after := r.run(5000, 3); during+after > 0 {
			t.Errorf("%+v: %d are refused", c, during+after)
		}
	}
}

// A node that is a second behind with reading still accepts most of what it did, and reports the whole wait.
func TestUnreadSocketsSlowTheNodeGently(t *testing.T) {
	var d Detector
	var l Limiter
	now, accepted := time.Unix(0, 0), 0
	offer := func(q Queues, sends int) Signal {
		now, accepted = now.Add(Every), 0
		signal := d.Observe(now, q)
		l.Adjust(now, signal)
		for i := range sends {
			if l.Admit(now, Send{From: now.String() + strconv.Itoa(i), To: "bob"}) == nil {
				accepted++
			}
		}
		return signal
	}
	for range 30 {
		offer(Queues{}, 100)
	}
	behind := Queues{Unread: Backlog{10_000, burst + Every}}
	for range trend + escalate + 1 {
		offer(behind, 100)
	}
	offer(behind, 1000) // spends the saved tokens
	if signal := offer(behind, 1000); accepted < 50 || accepted >= 100 || signal.Wait() != behind.Unread.Wait {
		t.Errorf("%d are accepted instead of 100, with the signal %+v", accepted, signal)
	}
}
