//go:build linux

package traffic

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/e2e/history"
	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// listening is how a device without a WebSocket hears of what comes.
type listening uint8

const (
	byEvents listening = iota
	byPolls
)

// RESTPhone is a device without a WebSocket. It sends and acks by REST, one request at a time, and receives through an event
// stream or long polls. The same guarantees are checked as for a Phone.
type RESTPhone struct {
	// immutable
	Me      history.Device
	API     *harness.REST
	how     listening
	peers   []string
	Seen    *history.Recorder
	count   *Counters
	problem func(format string, args ...any)

	// any goroutine
	budget   atomic.Int64
	settling atomic.Bool
	rested   atomic.Bool
	nudge    chan struct{}

	// owned by run
	rng    *rand.Rand
	Conns  int
	made   int
	outbox []*outgoing
	Stored uint64 // last seq it has
	acked  uint64 // what an answered ack said
	end    bool   // everything that was stored has come on this connection
}

func newRestPhone(s *harness.Server, me history.Device, token string, how listening, peers []string, seed uint64, seen *history.Recorder, count *Counters) *RESTPhone {
	return &RESTPhone{
		Me: me, API: harness.NewREST(s.Address, token), how: how, peers: peers, Seen: seen, count: count, nudge: make(chan struct{}, 1),
		rng: rand.New(rand.NewPCG(seed, uint64(me.N)<<32|uint64(len(me.User)))),
	}
}

// More allows the phone to send n more messages.
func (p *RESTPhone) More(n int) {
	p.budget.Add(int64(n))
	p.wake()
}

func (p *RESTPhone) settle() {
	p.settling.Store(true)
	p.wake()
}

func (p *RESTPhone) wake() {
	select {
	case p.nudge <- struct{}{}:
	default:
	}
}

// Run receives and sends messages, and starts again after each error. It returns when the context ends.
func (p *RESTPhone) Run(ctx context.Context) {
	defer p.API.HTTP.CloseIdleConnections()
	for ctx.Err() == nil {
		err := p.talk(ctx)
		p.rested.Store(false)
		switch harness.ProblemCode(err) {
		case "", "unavailable", "rate_limited":
		default:
			p.problem("%s: %v", p.Me, err)
		}
		pause := time.NewTimer(time.Duration(10+p.rng.IntN(60)) * time.Millisecond)
		select {
		case <-ctx.Done():
		case <-pause.C:
		}
		pause.Stop()
	}
}

// said is what came at once: frames, and whether nothing more is stored.
type said struct {
	frames []harness.Frame
	end    bool
}

// talk is the life of one stream, or of several polls.
func (p *RESTPhone) talk(ctx context.Context) error {
	p.Conns++
	p.end = false
	if p.rng.IntN(3) == 0 { // what it had not acked was not on its disk either
		p.Stored = p.acked
	}
	after := p.Stored
	if p.rng.IntN(4) == 0 { // it does not say what it has
		after = 0
	}
	p.Seen.Add(history.Resuming{Device: p.Me, Conn: p.Conns, After: after})
	heard, failed := make(chan said), make(chan error, 1)
	reading, stop := context.WithCancel(ctx)
	var reader sync.WaitGroup
	reader.Go(func() { failed <- p.listen(reading, after, heard) })
	defer reader.Wait()
	defer stop()
	tick := time.NewTicker(25 * time.Millisecond)
	defer tick.Stop()
	for {
		select {
		case s := <-heard:
			p.rested.Store(false)
			for i := range s.frames {
				p.Hear(&s.frames[i])
			}
			if s.end && !p.end {
				p.end = true
				p.Seen.Add(history.Drained{Device: p.Me, Conn: p.Conns})
			}
		case <-p.nudge:
		case <-tick.C:
		case err := <-failed:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
		if err := p.act(ctx); err != nil {
			return err
		}
	}
}

func (p *RESTPhone) listen(ctx context.Context, after uint64, heard chan<- said) error {
	tell := func(s said) error {
		select {
		case heard <- s:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if p.how == byEvents {
		id := ""
		if after > 0 {
			id = fmt.Sprint(after)
		}
		return p.API.Events(ctx, id, func(e harness.Event) error {
			if e.Name == "close" {
				return errors.New("closed: " + e.Data)
			}
			f, err := e.Frame()
			if err != nil {
				p.problem("%s: %v", p.Me, err)
				return err
			}
			if f.Welcome != nil {
				p.count.Welcomes.Add(1)
			}
			return tell(said{[]harness.Frame{f}, f.Drained != nil})
		})
	}
	for first := true; ; first = false {
		got, err := p.API.Poll(ctx, after, "20s")
		if err != nil {
			return err
		}
		frames, err := got.Frames()
		if err != nil {
			return err
		}
		if first {
			p.count.Welcomes.Add(1)
		}
		if got.Next < after {
			p.problem("%s: a poll after %d says that the next is %d", p.Me, after, got.Next)
		}
		after = got.Next
		if err := tell(said{frames, got.End}); err != nil {
			return err
		}
	}
}

// Hear records a frame for the checker.
func (p *RESTPhone) Hear(f *harness.Frame) {
	switch {
	case f.Deliver != nil:
		d := f.Deliver
		p.Seen.Add(history.Delivered{Device: p.Me, Conn: p.Conns, Seq: d.Seq, ID: d.ID, From: history.Device{User: d.From.User, N: d.From.Device},
			Peer: d.Conversation.Peer(), Order: d.Order, Time: d.Time, Payload: string(d.Payload)})
		p.count.Delivers.Add(1)
	case f.Receipt != nil:
		r := f.Receipt
		if len(r.Undelivered) > 0 {
			p.Seen.Add(history.Excepted{Device: p.Me, Orders: r.Undelivered})
		}
		p.Seen.Add(history.Receipt{Device: p.Me, Conn: p.Conns, Seq: r.Seq, Peer: r.Conversation.Peer(), By: r.By, Delivered: r.DeliveredUpTo, Read: r.ReadUpTo})
	case f.GroupEvent != nil:
		p.Seen.Add(RecordedGroupEvent(f.GroupEvent, p.Me, p.Conns))
	case f.Welcome != nil, f.Drained != nil, f.DeviceEvent != nil, f.GoAway != nil:
	default:
		p.problem("%s: unexpected frame %s", p.Me, f.Text)
	}
	p.Stored = max(p.Stored, f.Seq())
}

// act does what there is to do now: ack, send, or hang up.
func (p *RESTPhone) act(ctx context.Context) error {
	settling := p.settling.Load()
	if !settling && p.rng.IntN(200) == 0 {
		return errors.New("hung up")
	}
	if p.Stored > p.acked && (settling && p.end || p.rng.IntN(4) == 0) {
		seq := p.Stored
		p.Seen.Add(history.Acking{Device: p.Me, Seq: seq})
		switch err := p.API.Ack(ctx, seq); {
		case err == nil:
			p.acked = seq
			p.Seen.Add(history.Acked{Device: p.Me, Seq: seq})
		case harness.ProblemCode(err) != "rate_limited":
			return err
		}
	}
	for range 4 {
		if err := p.sendOne(ctx); harness.ProblemCode(err) == "rate_limited" {
			break // it listens on: else it would fall behind for as long as it has more to say
		} else if err != nil {
			return err
		}
	}
	p.rested.Store(settling && p.end && len(p.outbox) == 0 && p.acked == p.Stored)
	return nil
}

// sendOne sends the first message that has no answer, again if need be: one
// after the other, as order wants it where there is no session.
func (p *RESTPhone) sendOne(ctx context.Context) error {
	if len(p.outbox) == 0 {
		if p.budget.Load() <= 0 || p.settling.Load() {
			return nil
		}
		p.budget.Add(-1)
		p.made++
		payload := fmt.Sprintf("%s-%d %s", p.Me, p.made, strings.Repeat("y", p.rng.IntN(300)))
		p.outbox = append(p.outbox, &outgoing{id: harness.NewID(), to: p.peers[p.rng.IntN(len(p.peers))], payload: payload})
	}
	o := p.outbox[0]
	p.Seen.Add(history.Sending{Device: p.Me, ID: o.id, To: o.to, Payload: o.payload})
	var sent harness.SentFrame
	body := fmt.Sprintf(`{"id":%q,"to":%s,"kind":"TEXT","payload":%q}`, o.id, harness.ConversationText(o.to), base64.StdEncoding.EncodeToString([]byte(o.payload)))
	switch err := p.API.Call(ctx, "POST", "/v1/messages", body, &sent); {
	case harness.ProblemCode(err) == "permission_denied" && history.IsGroup(o.to):
		p.Seen.Add(history.Refused{Device: p.Me, ID: o.id, Code: harness.ProblemCode(err)})
		p.outbox = p.outbox[1:]
		return nil
	case err != nil:
		return err
	}
	p.Seen.Add(history.Sent{Device: p.Me, ID: sent.ID, To: sent.Conversation.Peer(), Order: sent.Order, Time: sent.Time, Duplicate: sent.Duplicate})
	p.outbox = p.outbox[1:]
	p.count.Sents.Add(1)
	return nil
}
