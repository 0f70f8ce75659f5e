package client

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/rookery-im/rookery/client/internal/core"
)

// round bounds how many inputs share one write to the store.
const round = 256

// request is a call from the application to the loop. The reply is the core's
// effect: Queued, Done or Deliver.
type request struct {
	in      core.Input
	inspect func(*core.Machine) // instead of in: reads the machine
	onLoop  func(*loop)         // instead of in
	before  func()              // runs on the loop before in, and may use the cipher
	result  chan core.Result    // of a Queue that waits for its result
	reply   chan core.Effect
}

// answer is a reply that is held until the round's writes are done.
type answer struct {
	to     chan core.Effect
	effect core.Effect
}

// loop owns the machine. All its fields are its goroutine's alone.
type loop struct {
	c       *Client
	machine *core.Machine
	timer   *time.Timer
	link    *link
	held    bool // the link is not read
	fetcher chan core.Effect
	calls   map[uint64]chan core.Result
	call    uint64

	// of one round
	records   []Record
	sync      bool
	todo      []core.Effect
	answers   []answer
	abandoned []uint64 // calls whose callers stopped waiting

	purging purging

	leaving bool           // Logout is running, so no message is queued or acked
	heldAck core.SendFrame // the last ack that a logout has kept back

	broken     bool // the store failed
	closed     bool
	identified bool
	online     bool // as the callers of the cipher were last told

	// for the log
	failures         failureLog
	wasOnline        bool
	askedForApproval *slog.Logger // the logger that has the warning; Run may replace it
}

func (l *loop) run(start []core.Effect) {
	defer l.c.wg.Done()
	defer close(l.c.done)
	l.timer = time.NewTimer(time.Hour)
	defer l.timer.Stop()
	l.gather(start, nil)
	l.perform()
	for !l.closed {
		l.await()
		for n := 1; n < round && !l.closed && l.more(); n++ {
			continue
		}
		l.perform()
	}
}

// await waits for one input.
func (l *loop) await() {
	l.timer.Stop()
	if next := l.purging.sooner(l.machine.Next()); !next.IsZero() {
		l.timer.Reset(time.Until(next))
	}
	net := l.c.net
	if l.held {
		net = nil
	}
	select {
	case r := <-l.c.requests:
		l.serve(r)
	case in := <-net:
		l.step(in)
	case in := <-l.c.results:
		l.step(in)
	case <-l.timer.C:
		l.step(core.Tick{})
	}
}

// more handles another input in the same round, if one is ready.
func (l *loop) more() bool {
	net := l.c.net
	if l.held || l.holding() {
		net = nil
	}
	select {
	case r := <-l.c.requests:
		l.serve(r)
	case in := <-net:
		l.step(in)
	case in := <-l.c.results:
		l.step(in)
	default:
		return false
	}
	return true
}

// holding reports whether the machine has requested a read pause that is not yet in
// effect.
func (l *loop) holding() bool {
	for _, e := range l.todo {
		if h, ok := e.(core.PauseReads); ok && h.On {
			return true
		}
	}
	return false
}

func (l *loop) step(in core.Input) {
	if f, ok := in.(core.Frames); ok && l.c.guard != nil {
		l.c.guard.note(f.Frames)
	}
	l.gather(l.machine.Step(time.Now(), rand.Float64(), in), nil)
	l.c.clock.last.Store(l.machine.Clock())
}

// serve handles a request from the application.
func (l *loop) serve(r request) {
	if r.inspect != nil {
		r.onLoop = func(l *loop) { r.inspect(l.machine) }
	}
	if r.onLoop != nil {
		r.onLoop(l)
		l.answers = append(l.answers, answer{to: r.reply, effect: core.Done{}})
		return
	}
	if r.before != nil {
		r.before()
	}
	switch in := r.in.(type) {
	case core.Queue:
		if l.leaving {
			l.gather([]core.Effect{core.Queued{Err: errLeaving}}, r.reply)
			return
		}
		if r.result != nil {
			l.call++
			in.Call = l.call
			l.calls[l.call] = r.result
			r.in = in
		}
	case core.Abandon: // a result from earlier in this round is still delivered
		in.Call = l.callOf(r.result)
		l.abandoned = append(l.abandoned, in.Call)
		r.in = in
	case core.Fetch:
		l.fetcher = r.reply
	case core.Close:
		l.closed, l.c.unsent = true, l.machine.Unreported()
	}
	effects := l.machine.Step(time.Now(), rand.Float64(), r.in)
	l.gather(effects, r.reply)
	if q, ok := r.in.(core.Queue); ok && r.result != nil && slices.ContainsFunc(effects, refusedAtOnce) {
		delete(l.calls, q.Call)
	}
	if _, unfetch := r.in.(core.Unfetch); unfetch {
		l.answers = append(l.answers, answer{to: r.reply, effect: core.Done{}})
	}
}

// refusedAtOnce reports whether a message was not queued, and so will get no result.
func refusedAtOnce(e core.Effect) bool {
	q, ok := e.(core.Queued)
	return ok && q.Err != nil
}

func (l *loop) callOf(result chan core.Result) uint64 {
	for call, ch := range l.calls {
		if ch == result {
			return call
		}
	}
	return 0
}

// gather sorts effects into writes, replies and the rest.
func (l *loop) gather(effects []core.Effect, reply chan core.Effect) {
	for _, e := range effects {
		switch e := e.(type) {
		case core.Write:
			for _, r := range e.Records {
				l.records = append(l.records, Record{Key: r.Key, Value: r.Value})
			}
			l.sync = l.sync || e.Sync
			if e.Purge {
				l.requestPurge()
			}
		case core.Queued, core.Done:
			l.answers = append(l.answers, answer{to: reply, effect: e})
		case core.Deliver:
			l.answers = append(l.answers, answer{to: l.fetcher, effect: e})
			l.fetcher = nil
		default:
			l.todo = append(l.todo, e)
		}
	}
}

// perform writes what the round changed, then does the rest.
func (l *loop) perform() {
	err := l.store()
	if err != nil {
		l.failStore(err)
	}
	l.publish()
	l.logState()
	l.startCipherCalls()
	todo, answers := l.todo, l.answers
	l.todo, l.answers = nil, nil
	for _, e := range todo {
		l.do(e)
	}
	for _, call := range l.abandoned {
		delete(l.calls, call)
	}
	l.abandoned = l.abandoned[:0]
	for _, a := range answers {
		if a.to != nil {
			a.to <- a.effect // has room for its one answer
		}
	}
}

func (l *loop) store() error {
	records, sync := l.records, l.sync
	l.records, l.sync = nil, false
	if l.broken || l.c.loggedOut.Load() {
		return nil
	}
	ctx := context.WithoutCancel(l.c.ctx)
	if len(records) > 0 {
		if err := l.c.store.Apply(ctx, records); err != nil {
			return fmt.Errorf("write: %w", err)
		}
	}
	if sync {
		if err := l.c.store.Sync(ctx); err != nil {
			return fmt.Errorf("sync: %w", err)
		}
	}
	return l.purgeIfDue(ctx)
}

// failStore cancels the frames and replies that depend on a failed write.
func (l *loop) failStore(err error) {
	l.broken, l.purging.wanted = true, false
	l.c.storeErr = fmt.Errorf("%w: %w", ErrStore, err)
	kept := l.todo[:0]
	for _, e := range l.todo {
		switch e.(type) {
		case core.Answer, core.Log, core.Stop, core.Hangup:
			kept = append(kept, e)
		}
	}
	l.todo = kept
	for i, a := range l.answers {
		switch a.effect.(type) {
		case core.Queued:
			l.answers[i].effect = core.Queued{Err: core.ErrStopped}
		case core.Done:
			l.answers[i].effect = core.Done{Err: core.ErrStopped}
		case core.Deliver: // the previous event may not be recorded as taken
			l.answers[i].effect = core.Deliver{}
		}
	}
	l.step(core.Broken{Err: err})
	l.records, l.sync = nil, false
}

// do performs one effect.
func (l *loop) do(e core.Effect) {
	c := l.c
	switch e := e.(type) {
	case core.GetToken:
		c.wg.Go(func() { c.getToken(e) })
	case core.Dial:
		l.dial(e)
	case core.ListNodes:
		c.wg.Go(func() { c.listNodes(e) })
	case core.SendFrame:
		if l.leaving && e.Frame.GetAck() != nil { // the message may miss the vault, so the server keeps it
			l.heldAck = e
		} else if l.link != nil && l.link.id == e.Conn {
			l.link.send(e.Frame)
		}
	case core.Hangup:
		l.hangup(e)
	case core.PauseReads:
		l.held = e.On && l.link != nil && l.link.id == e.Conn
	case core.Answer:
		if ch := l.calls[e.Call]; ch != nil {
			delete(l.calls, e.Call)
			ch <- e.Result // has room for its one answer
		}
	case core.Stop:
		if e.Reason != core.Closed {
			c.log().Error("stopped", "err", stopError(e.Reason, e.Err))
		}
	case core.Log:
		l.log(e)
	}
}

func (l *loop) dial(e core.Dial) {
	if l.link != nil {
		l.link.cancel()
	}
	c := l.c
	url := c.url.webSocket()
	if e.Alternate != "" {
		if other, err := c.url.alternate(e.Alternate); err != nil {
			c.log().Warn("ignoring an alternate URL from the server", "err", err)
		} else {
			url = other
		}
	}
	l.held = false
	link := newLink(context.WithoutCancel(c.ctx), e.Conn, c.cfg.Encoding, c.post)
	l.link = link
	c.wg.Go(func() { link.run(c.dial, url) })
}

func (l *loop) hangup(e core.Hangup) {
	if l.link == nil || l.link.id != e.Conn {
		return
	}
	if e.Orderly {
		l.link.leave(e.Reason)
	} else {
		l.link.cancel()
	}
	l.link, l.held = nil, false
}

// publish makes the status readable without the loop. It runs before the replies, so
// that a caller who gets an error can see why the client stopped.
func (l *loop) publish() {
	s := statusOf(l.machine.Status())
	l.c.status.Store(&s)
	if !l.identified && (s.Self.User != "" || s.State == StateStopped) {
		l.identified = true
		close(l.c.identified)
	}
	if l.c.channelsDrained != nil && (s.State == StateStopped || l.machine.ChannelsDrained()) {
		close(l.c.channelsDrained)
		l.c.channelsDrained = nil
	}
}
