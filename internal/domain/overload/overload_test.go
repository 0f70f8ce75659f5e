package overload

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"
)

// model is a data node with one queue, and two gateways that get its signal one sample late.
// Its clients repeat a refused send when they are told to. Times are in milliseconds.
type model struct {
	now      int
	capacity int // sends in a millisecond
	queue    []send
	detector Detector
	signal   Signal
	gateways [2]Limiter
	retries  map[int][]send
	users    int
}

type send struct {
	from, to    string
	gateway, at int
}

// outcome covers the ordinary users only.
type outcome struct{ accepted, refused, p99 int }

const flooder = "flooder"

func newModel() *model {
	m := &model{capacity: 4, retries: map[int][]send{}}
	m.run(3000, 2, 0, 0)
	return m
}

func (m *model) clock() time.Time { return time.UnixMilli(int64(m.now)) }

// offer adds sends of ordinary users that are due now.
func (m *model) offer(sends int) {
	for range sends {
		m.users++
		m.retries[m.now] = append(m.retries[m.now], send{from: strconv.Itoa(m.users % 10_000), to: strconv.Itoa(m.users)})
	}
}

// run offers so many sends of ordinary users and of the flooder in each millisecond.
func (m *model) run(during, users, flood, floodGateway int) (o outcome) {
	waits := []int{0}
	for end := m.now + during; m.now < end; m.now++ {
		m.offer(users)
		for _, s := range append(slices.Repeat([]send{{from: flooder, to: "bob", gateway: floodGateway}}, flood), m.retries[m.now]...) {
			s.at = m.now
			if spread, ok := m.gateways[s.gateway].take(m.clock(), Send{From: s.from, To: s.to}); ok {
				m.queue = append(m.queue, s)
			} else if s.from != flooder {
				o.refused++
				at := m.now + int(soonestRetry.Milliseconds()) + o.refused*619%int(spread.Milliseconds())
				m.retries[at] = append(m.retries[at], s)
			}
		}
		delete(m.retries, m.now)
		for range min(m.capacity, len(m.queue)) {
			if s := m.queue[0]; s.from != flooder {
				waits = append(waits, m.now-s.at)
			}
			m.queue = m.queue[1:]
		}
		if m.now%int(Every.Milliseconds()) == 0 {
			m.sample()
		}
	}
	slices.Sort(waits)
	o.accepted, o.p99 = len(waits)-1, waits[len(waits)*99/100]
	return o
}

func (m *model) sample() {
	for i := range m.gateways {
		m.gateways[i].Adjust(m.clock(), m.signal)
	}
	if m.capacity == 0 {
		return // the data node is stalled
	}
	m.signal = m.detector.Observe(m.clock(), Queues{Other: backlog(m.queue, m.now)})
}

func backlog(queue []send, now int) Backlog {
	if len(queue) == 0 {
		return Backlog{}
	}
	return Backlog{len(queue), time.Duration(now-queue[0].at) * time.Millisecond}
}

// Past its capacity a node stays fast and busy, although refused sends pile up at the clients.
func TestOverloadIsRefusedAndEnds(t *testing.T) {
	for _, offered := range []int{5, 12} {
		t.Run(fmt.Sprintf("%d for a capacity of 4", offered), func(t *testing.T) {
			m := newModel()
			m.run(8000, offered, 0, 0) // the queue that built up before the limit
			if o := m.run(5000, offered, 0, 0); o.refused == 0 || o.refused > 3*5000*offered || o.p99 > 300 || o.accepted < 18_000 {
				t.Errorf("overloaded, with a capacity of 20,000: %+v", o)
			}
			clear(m.retries)
			m.run(3000, 1, 0, 0)
			m.offer(1000)
			if o := m.run(2000, 3, 0, 0); o.refused > 0 {
				t.Errorf("a burst after the overload: %+v", o)
			}
		})
	}
}

// A node that has worked off the first seconds of an overload continues at its capacity.
func TestCapacityIsKeptAfterALongQueue(t *testing.T) {
	m := newModel()
	m.run(12_000, 40, 0, 0)
	for second := range 3 {
		if o := m.run(1000, 40, 0, 0); o.accepted < 2800 {
			t.Errorf("second %d, with a capacity of 4,000: %+v", second, o)
		}
	}
}

// A backlog of up to a second's work is not refused, whether it comes at once or builds up, and
// whether one sender causes it or many.
func TestBurstIsNotRefused(t *testing.T) {
	for _, c := range []struct{ during, offered int }{{1, 4000}, {100, 44}, {500, 12}, {1000, 8}, {4000, 5}} {
		for _, flood := range []int{0, c.offered} {
			m := newModel()
			m.run(c.during, c.offered-flood, flood, 0)
			if len(m.queue) < 3990 {
				t.Fatalf("%+v: only %d sends wait", c, len(m.queue))
			}
			m.run(5000, 3, 0, 0)
			if refused, _ := m.gateways[0].Refused(); refused > 0 {
				t.Errorf("%+v, %d of them from one sender: %d are refused", c, flood, refused)
			}
		}
	}
}

// A node that catches up is not overloaded, however late it is.
func TestStallRefusesNothing(t *testing.T) {
	for _, stall := range []int{300, 1000, 8000} {
		m := newModel()
		m.capacity = 0
		during := m.run(stall, 3, 0, 0)
		m.capacity = 4
		if after := m.run(4*stall, 3, 0, 0); during.refused+after.refused > 0 {
			t.Errorf("a stall of %d ms: %+v, then %+v", stall, during, after)
		}
	}
}

// The sender who causes the overload bears it, whichever node it uses.
func TestFloodRefusesOnlyTheFlooder(t *testing.T) {
	for gateway := range 2 {
		for _, flood := range []int{3, 10} {
			m := newModel()
			first, then := m.run(8000, 2, flood, gateway), m.run(4000, 2, flood, gateway)
			if first.refused+then.refused > 0 || then.p99 > 300 {
				t.Errorf("a flood of %d at gateway %d: %+v, then %+v", flood, gateway, first, then)
			}
		}
	}
}

// A lasting delay limits only the sends whose refusal can shorten it.
func TestWhatALastingBacklogLimits(t *testing.T) {
	deep, few := Backlog{10_000, 2 * time.Second}, Backlog{100, time.Minute}
	for name, c := range map[string]struct {
		fanOut, other Backlog
		group, direct bool
	}{
		"a starved machine with light traffic": {few, few, false, false},
		"much work that waits for one sync":    {Backlog{}, Backlog{Items: 10_000}, false, false},
		"fan-out":                              {deep, few, true, false},
		"other work":                           {few, deep, true, true},
	} {
		var d Detector
		var l Limiter
		var group, direct bool
		now := time.Unix(0, 0)
		for range 50 {
			now = now.Add(Every)
			l.Adjust(now, d.Observe(now, Queues{FanOut: c.fanOut, Other: c.other}))
		}
		for i := range 100 {
			group, direct = l.Admit(now, Send{From: strconv.Itoa(i), To: "g_1", ToGroup: true}) != nil, l.Admit(now, Send{From: strconv.Itoa(i), To: "bob"}) != nil
		}
		if group != c.group || direct != c.direct {
			t.Errorf("%s: group sends are refused: %v, direct ones: %v", name, group, direct)
		}
	}
}

// Programs with a fixed window slow down by themselves. Only a delay near the timeout shows that they do not.
func TestStreamsMayKeepAQueue(t *testing.T) {
	for delay, want := range map[time.Duration]bool{streamsLate - 1: false, streamsLate: true} {
		var l Limiter
		now := time.Unix(0, 0)
		for range 10 {
			for i := range 1000 {
				l.Admit(now, Send{From: strconv.Itoa(i / 2), To: "bob"})
			}
			now = now.Add(700 * time.Millisecond)
			l.Adjust(now, Signal{Delay: delay, Limit: Direct})
		}
		if refused, _ := l.Refused(); refused > 0 != want {
			t.Errorf("at a delay of %v, %d are refused", delay, refused)
		}
	}
}
