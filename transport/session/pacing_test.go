package session

import (
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// link is a scene whose client is behind a proxy that buffers without limit. Its time is simulated.
type link struct {
	*scene
	perSecond int // bytes
	roundTrip time.Duration
	silent    bool // the client answers no ping

	idleAt time.Time     // when all that was sent has passed
	busy   time.Duration // for all that was sent
	worst  time.Duration // the longest that an answer would have taken
	pongs  []duePong

	postponed int // pings of the heartbeat
	note      uint32
}

type duePong struct {
	at   time.Time
	data []byte
}

func (l *link) connect(s *scene) { l.scene, s.g.conns, s.g.pacer.pinger = s, l, l }

func (l *link) Send(_ uint64, data []byte) {
	takes := time.Duration(len(data)) * time.Second / time.Duration(l.perSecond)
	queue := max(0, l.idleAt.Sub(l.now)) + takes
	l.idleAt, l.busy, l.worst = l.now.Add(queue), l.busy+takes, max(l.worst, queue+l.roundTrip)
}

func (l *link) Ping(conn uint64, data []byte) {
	if l.Send(conn, data); !l.silent {
		l.pongs = append(l.pongs, duePong{l.idleAt.Add(l.roundTrip), slices.Clone(data)})
	}
}

func (l *link) PostponePing(uint64) { l.postponed++ }

func (l *link) Note(uint64) *uint32 { return &l.note }

// drain pushes n messages at once, and answers the session's pulls until it has written them all.
func (l *link) drain(n uint64, payload int) {
	push := func(seq uint64) *nodepb.Push {
		m := pushed(seq)
		m.GetEntry().GetMessage().Payload = make([]byte, payload)
		return m
	}
	for seq := range n {
		l.g.Deliver(7, push(seq+1))
	}
	for step := 1; l.g.table.find(7).written < n; step++ {
		if step > 100_000 {
			l.t.Fatal("delivery has stopped")
		}
		l.now = l.now.Add(10 * time.Millisecond)
		for len(l.pongs) > 0 && !l.pongs[0].at.After(l.now) {
			l.g.Pong(7, pop(&l.pongs).data)
		}
		if step%25 == 0 {
			l.g.Sweep()
		}
		for len(l.told) > 0 {
			pull := pop(&l.told).(*nodepb.Pull)
			fit := max(1, int(pull.GetMaxBytes())/push(n).GetEntry().SizeVT())
			upTo := min(n, pull.GetAfter()+uint64(min(fit, int(pull.GetMaxEntries()))))
			page := &nodepb.Page{Session: 5, After: pull.GetAfter(), End: upTo == n}
			for seq := pull.GetAfter(); seq < upTo; seq++ {
				page.Entries = append(page.Entries, push(seq+1).GetEntry())
			}
			l.g.Deliver(7, page)
		}
		l.g.Flush()
	}
}

// A backlog leaves room for answers, and still keeps the link busy.
func TestBacklogFollowsTheLink(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		link     link
		messages uint64
		payload  int
	}{
		"a slow phone":    {link{perSecond: 25_000, roundTrip: 400 * ms}, 5000, 100},
		"tiny messages":   {link{perSecond: 25_000, roundTrip: 400 * ms}, 5000, 1},
		"longer messages": {link{perSecond: 25_000, roundTrip: 400 * ms}, 1000, 500},
		"large messages":  {link{perSecond: 25_000, roundTrip: 400 * ms}, 20, limits.Payload},
		"a fast far link": {link{perSecond: 2 << 20, roundTrip: 300 * ms}, 5000, 2000},
		"no pongs":        {link{perSecond: 25_000, silent: true}, 5000, 100},
	} {
		t.Run(name, func(t *testing.T) {
			s, l := newScene(t, nil), &c.link
			s.attach()
			l.connect(s)
			began := s.now
			l.drain(c.messages, c.payload)
			if l.worst >= limits.AnswerTimeout && !l.silent {
				t.Errorf("an answer could take %v", l.worst)
			}
			idle := 2 * time.Second // while the window grows
			if c.payload > limits.PaceWindowMin {
				idle += time.Duration(c.messages) * l.roundTrip // each fills the window
			}
			if took := l.idleAt.Sub(began); took > l.busy+idle {
				t.Errorf("the backlog took %v, and the link needs %v", took, l.busy)
			}
		})
	}
}

// A channel's log is a backlog too. What does not fit the window is read again, and not skipped.
func TestChannelLogFollowsTheLink(t *testing.T) {
	s, l := newChannelScene(t), &link{perSecond: 25_000}
	l.connect(s)
	entries := posts(1, 2, 3)
	for _, e := range entries {
		e.GetPost().Payload = make([]byte, limits.PaceWindowMin)
	}
	s.write(subscribeLine)
	s.channelPage(0, &nodepb.ChannelPage{Entries: entries, UpTo: 3, Last: 3})
	s.g.Pong(7, []byte("not from a ping!"))
	s.g.Pong(7, []byte("short"))
	s.sweepAndFlush()
	s.expect(reading1)

	s.g.Pong(7, l.pongs[len(l.pongs)-1].data)
	s.g.Flush()
	s.expect(reading1)
	s.channelPage(1, &nodepb.ChannelPage{Entries: entries[1:], UpTo: 3, Last: 3})
}

// A ping frame replaces the server's ping. A frame that gets no answer must not.
func TestOnlyAPingFramePostponesThePing(t *testing.T) {
	l := &link{perSecond: 1 << 20}
	l.connect(newScene(t, nil))
	l.attach()
	l.write(`{"typing":{"conversation":{"user":"bob"}}}`, `{"ping":{}}`, `{"typing":{"conversation":{"user":"bob"}}}`)
	if l.postponed != 1 {
		t.Errorf("%d pings were postponed, want 1", l.postponed)
	}
}
