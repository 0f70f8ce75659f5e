package chat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/rookery-im/rookery/apps/chat/history"
	"github.com/rookery-im/rookery/apps/chat/plain"
	"github.com/rookery-im/rookery/apps/chat/talk"
	"github.com/rookery-im/rookery/client"
)

// callTimeout bounds a server call that a command makes.
const callTimeout = 10 * time.Second

// update is an event, a notice, a group command's result or a transfer's report for the
// loop. If taken is set, it receives the event's outcome. If snapshot is set, it receives the history.
type update struct {
	event    talk.Event
	notice   string
	result   *groupResult
	transfer *transferReport
	absence  *absenceReport
	taken    chan<- error
	snapshot chan<- []talk.Event
}

// controller connects the model to its history and the SDK. The loop owns it, unless
// a comment says otherwise.
type controller struct {
	ctx      context.Context
	cancel   context.CancelFunc
	account  account
	sdk      *client.Client
	model    *talk.Model
	history  *history.File
	posted   string // id of the last line that the SDK took
	greeting string // a notice to show at startup
	running  sync.WaitGroup
	// groupCalls counts the group commands that have no result yet.
	groupCalls int
	transfers  []*transfer
	// deletions has the targets of queued deletions, by their id. The receiving goroutine uses it too.
	deletions sync.Map
	// storing holds new events back while a recovered history is stored. A repaired edit could
	// otherwise arrive before its target, and be dropped.
	storing sync.Mutex
	// findChannels runs at the first connection. The receiving goroutine owns it.
	findChannels sync.Once
	// postsDrained is closed once the posts that waited then have been applied.
	postsDrained chan struct{}
	encryption
	absences absences
	logout   logout
	past     serverHistory
	profiled map[string]bool // the users whom this run has asked about, to find bots
	// deliver passes an update to the loop, from any goroutine. It gives up when ctx
	// ends.
	deliver func(context.Context, update)
	// tell shows a notice immediately.
	tell func(string)
	// rescue restores the terminal before a goroutine's panic is printed.
	rescue func()
}

// spawn runs f in a goroutine that close waits for.
func (d *controller) spawn(f func()) {
	d.running.Go(func() {
		whole := false
		defer func() {
			if !whole && d.rescue != nil {
				d.rescue()
			}
		}()
		f()
		whole = true
	})
}

// openController reads the history and reconciles it with the SDK's queue.
func openController(ctx context.Context, a account, sdk *client.Client) (*controller, error) {
	ctx, cancel := context.WithCancel(ctx)
	d := &controller{ctx: ctx, cancel: cancel, account: a, sdk: sdk, profiled: map[string]bool{}, postsDrained: make(chan struct{}), model: talk.New(cmp.Or(sdk.Status().Self.User, a.User))}
	d.absences.checking = map[string]bool{}
	deleted := false
	h, damaged, err := history.Open(a.history(), func(e talk.Event) {
		for _, f := range d.model.Step(e) {
			if _, ok := f.(talk.Purge); ok { // a crash came between a deletion and its rewrite
				deleted = true
			}
		}
	})
	if err != nil {
		cancel()
		return nil, err
	}
	d.history, d.past.fresh = h, len(d.model.List()) == 0
	if damaged > 0 {
		d.greeting = fmt.Sprintf("%d damaged lines of the history were left out", damaged)
	}
	if kept := d.model.KeepOlder(); kept != nil {
		_, err = d.perform(kept)
	}
	if err := errors.Join(err, d.reconcile()); err != nil {
		cancel()
		return nil, errors.Join(err, h.Close())
	}
	if deleted {
		if err := d.rewrite(); err != nil {
			d.greeting = "a deleted message is still in the history: " + explain(err)
		}
	}
	return d, nil
}

// reconcile repairs differences that a crash left between history and queue. A line
// that is only in the history either never reached the queue, or its result never
// reached the history; resending its id fixes both. A line is only in the queue if
// the history was deleted.
func (d *controller) reconcile() error {
	queued := map[string]bool{}
	for _, m := range d.sdk.Unsent() {
		queued[m.ID] = true
		if c := d.model.Conversation(m.To.String()); c != nil && c.Knows(d.model.Me, m.ID) {
			continue
		}
		var e talk.Event = talk.Queued{Conversation: m.To.String(), ID: m.ID, Text: string(m.Payload), At: time.Now()}
		if m.Kind > client.KindText {
			e = composed(m, "", time.Now())
		} else if m.ReplyTo != "" {
			e = composed(m, string(m.Payload), time.Now())
		}
		d.model.Step(e)
		if err := d.history.Append(e); err != nil {
			return err
		}
	}
	for _, c := range d.model.List() {
		for _, p := range c.Unsettled() {
			d.noteDeletion(p)
			if !queued[p.ID] && !c.IsAbsent() {
				if err := d.post(p); err != nil {
					return fmt.Errorf("queue a line of the history again: %w", err)
				}
			}
		}
	}
	return d.history.Sync()
}

// receive passes the SDK's events to the loop one at a time, until the controller or
// the client closes.
func (d *controller) receive() {
	names := newGroupNames(d.sdk, d.model)
	timers := newLateTimers(d)
	d.spawn(func() { d.receiving(names, timers) })
}

func (d *controller) receiving(names *groupNames, timers *lateTimers) {
	ctx := d.ctx
	err := d.sdk.Receive(ctx, func(ctx context.Context, e client.Event) error {
		d.storing.Lock()
		defer d.storing.Unlock()
		if r, ok := e.(*client.Refused); ok {
			d.deliver(ctx, update{notice: "the server refused a " + r.What + ": " + explain(r.Err)})
			return nil
		}
		if drained, ok := e.(*client.Drained); ok && drained.Skipped > 0 {
			d.deliver(ctx, update{notice: skippedNotice(drained.Skipped)})
		}
		if absent := d.absenceOf(ctx, e); absent != nil {
			return d.apply(ctx, absent)
		}
		if settled, ok := e.(*client.Settled); ok {
			d.finishDeletion(ctx, settled)
		}
		if d.channelEvent(ctx, e) {
			return nil
		}
		if err := d.trustEvent(ctx, e, names); err != nil {
			return err
		}
		if err := d.apply(ctx, names.before(ctx, e)); err != nil {
			return err
		}
		if err := timers.before(ctx, e); err != nil {
			return err
		}
		return d.apply(ctx, translate(e, time.Now()))
	})
	if ctx.Err() == nil && !d.logout.begun.Load() {
		d.logout.unlinked.Store(d.account.historyEnded(d.sdk.Status()))
		d.deliver(ctx, update{event: over(err)})
	}
}

// apply passes an event to the loop, unless it is nil, and waits until it is stored.
func (d *controller) apply(ctx context.Context, e talk.Event) error {
	if e == nil {
		return nil
	}
	taken := make(chan error, 1)
	d.deliver(ctx, update{event: e, taken: taken})
	select {
	case err := <-taken:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// take applies an update and reports the outcome. It returns the effects to display.
func (d *controller) take(n update) []talk.Effect {
	if n.result != nil {
		d.finishGroupCall(n.result)
		return n.result.shown
	}
	if n.transfer != nil {
		return d.takeTransfer(n.transfer)
	}
	if n.snapshot != nil {
		n.snapshot <- d.model.Events()
		return nil
	}
	if n.absence != nil {
		delete(d.absences.checking, n.absence.user)
		if n.absence.returned == nil {
			return nil
		}
		n.event = *n.absence.returned
	}
	if n.event == nil {
		d.tell(n.notice)
		return nil
	}
	shown, err := d.step(n.event)
	if n.taken != nil {
		n.taken <- err
	}
	if err != nil && n.taken == nil {
		d.tell(explain(err))
	}
	return shown
}

// step gives the model an event and performs its effects. Changes to the history are
// on disk when step returns.
func (d *controller) step(e talk.Event) ([]talk.Effect, error) {
	effects := d.model.Step(e)
	d.checkLock(e)
	d.checkBot(e)
	d.checkAbsences(e)
	if _, drained := e.(talk.Drained); drained && !d.past.listed && d.sdk.Status().History {
		d.listChats(d.past.fresh && d.model.ByLines)
	}
	return d.perform(effects)
}

func (d *controller) perform(effects []talk.Effect) (shown []talk.Effect, err error) {
	deleted, gone := false, map[string][]uint64{}
	defer d.dismiss(gone)
	for _, f := range effects {
		switch f := f.(type) {
		case talk.Save:
			if err := d.history.Append(f.Event); err != nil {
				return shown, err
			}
		case talk.Post:
			// Write the history first; reconcile repairs a crash in between.
			if err := d.history.Sync(); err != nil {
				return shown, err
			}
			d.noteDeletion(f)
			if err := d.post(f); err == nil {
				d.posted = f.ID
			} else {
				more, err := d.step(talk.Settled{Conversation: f.Conversation, ID: f.ID, Refusal: explain(err)})
				shown = append(shown, more...)
				if err != nil {
					return shown, err
				}
			}
		case talk.Purge:
			deleted = true
		case talk.Dismiss:
			gone[f.Conversation] = append(gone[f.Conversation], f.Order)
		case talk.MarkRead:
			d.report("mark as read", d.sdk.Read(d.ctx, conversation(f.Conversation), f.Order))
		case talk.SendTyping:
			d.report("send a typing notice", d.sdk.Typing(d.ctx, conversation(f.Conversation), f.On))
		case talk.Watch:
			d.report("follow presence", d.sdk.Watch(d.ctx, f.Users...))
		case talk.Learn:
			d.learn(f.User)
		default:
			shown = append(shown, f)
		}
	}
	if err := d.history.Sync(); err != nil {
		return shown, err
	}
	if deleted || d.history.Grown() {
		return shown, d.rewrite()
	}
	return shown, nil
}

// dismiss reports the orders that are gone, by conversation.
func (d *controller) dismiss(gone map[string][]uint64) {
	for peer, orders := range gone {
		d.background(func(ctx context.Context) (string, error) {
			_ = d.sdk.Dismiss(ctx, conversation(peer), orders...) // or else they count until the next read
			return "", nil
		})
	}
}

func (d *controller) rewrite() error {
	return d.history.Rewrite(append(d.model.Events(), d.model.EarlyChanges()...))
}

// report shows an error, unless it only follows from being offline, which is already
// shown.
func (d *controller) report(what string, err error) {
	if err == nil || errors.Is(err, client.ErrOffline) || errors.Is(err, client.ErrClosed) || d.model.Link.State == talk.Refused || d.ctx.Err() != nil {
		return
	}
	d.tell("could not " + what + ": " + explain(err))
}

// post queues a line with the SDK.
func (d *controller) post(p talk.Post) error {
	m := client.Draft{ID: p.ID, To: conversation(p.Conversation), Kind: client.KindText, Payload: []byte(p.Text), TTL: d.ttl(p)}
	if c := p.Content; c != nil {
		m.Kind, m.Payload, m.ReplyTo = client.Kind(c.Kind), c.Payload, c.Body.ReplyTo
	}
	if m.Kind == client.KindText && m.To.Group != "" {
		m.Mentions = talk.Mentions(string(m.Payload))
	}
	if m.Kind != client.KindControl {
		next := d.model.Conversation(p.Conversation).NextLifetime(p.ID)
		m.Lifetime = client.Timer{Seconds: next.Seconds, Time: client.Time(next.SetAt)}
	}
	m.SafetyNumber = p.SafetyNumber
	m.After = d.model.Conversation(p.Conversation).UnsettledBefore(p.ID)
	_, err := d.sdk.Queue(d.ctx, m)
	if errors.Is(err, client.ErrAlreadyExists) {
		return nil // already queued; its result will arrive
	}
	return err
}

// say sends typed text. After an error the text is only in the input.
func (d *controller) say(to, text string, at time.Time) ([]talk.Effect, error) {
	text = strings.TrimRight(strings.ToValidUTF8(text, "\uFFFD"), " \n")
	if strings.TrimSpace(text) == "" {
		return nil, errors.New("there is nothing to send")
	}
	id, err := d.newMessageID(len(text))
	if err != nil {
		return nil, err
	}
	shown, err := d.step(talk.Submitted{Conversation: to, ID: id, Text: text, At: at})
	if err = d.checkQueued(to, id, err); err == nil {
		return shown, nil
	}
	if to == d.model.Open && !d.model.ByLines {
		d.model.Step(talk.Typed{Text: text, At: at})
	}
	return nil, err
}

// newMessageID returns an id for a message of this size, unless it cannot be sent.
func (d *controller) newMessageID(size int) (string, error) {
	if most := d.sdk.Status().Limits.Payload; most > 0 && size > most {
		return "", fmt.Errorf("too long: %d bytes, and a message has at most %d", size, most)
	}
	if d.model.Link.State == talk.Refused {
		return "", fmt.Errorf("not sent: %s; %s", d.model.Link.Why, d.model.Link.Advice)
	}
	id, err := uuid.NewV7()
	if err != nil {
		return "", fmt.Errorf("make a message id: %w", err)
	}
	return id.String(), nil
}

// checkQueued takes the error of a new line's effects. If the SDK did not get the line, it
// removes the line and returns an error.
func (d *controller) checkQueued(to, id string, err error) error {
	if err == nil {
		return nil
	}
	if d.posted == id {
		d.tell(explain(err)) // it is sent anyway
		return nil
	}
	d.model.Step(talk.Dropped{Conversation: to, ID: id})
	return fmt.Errorf("not sent: %s", explain(err))
}

// background runs a server call off the loop, and shows its outcome.
func (d *controller) background(what func(context.Context) (string, error)) {
	d.spawn(func() {
		ctx, cancel := context.WithTimeout(d.ctx, callTimeout)
		defer cancel()
		notice, err := what(ctx)
		if err != nil {
			notice = explain(err)
		}
		if notice != "" {
			d.deliver(d.ctx, update{notice: notice})
		}
	})
}

// learn fetches a user's display name. Failures are ignored, because the id can be
// shown instead.
func (d *controller) learn(user string) {
	d.background(func(ctx context.Context) (string, error) {
		p, err := d.sdk.Profile(ctx, user)
		if errors.Is(err, client.ErrNotFound) {
			return "nobody here is called " + user + ", or their profile is hidden from you", nil
		}
		if err == nil {
			d.deliver(ctx, update{event: talk.Named{User: user, Name: plain.Name(p.Name)}})
		}
		return "", nil
	})
}

// checkBot asks once whether a user is a bot: the open conversation's peer, or one that streams or
// sends through the server API. Asking about every member of a group would take too many calls.
func (d *controller) checkBot(e talk.Event) {
	var user string
	switch e := e.(type) {
	case talk.Opened:
		user = e.Conversation
	case talk.Arrived:
		if e.Device == 0 {
			user = e.From
		}
	case talk.Typing:
		if e.Draft != "" {
			user = e.From
		}
	case talk.Paged:
		for _, a := range e.Messages {
			d.checkBot(a)
		}
	}
	if talk.CheckUser(user) != nil || d.profiled[user] {
		return
	}
	d.profiled[user] = true
	d.background(func(ctx context.Context) (string, error) {
		if p, err := d.sdk.Profile(ctx, user); err == nil && p.Bot {
			d.deliver(ctx, update{event: talk.IsBot{User: user}})
		}
		return "", nil
	})
}

// close saves the drafts, and closes the SDK and the history.
func (d *controller) close() error {
	d.expire(time.Now())
	_, err := d.perform(d.model.Leave())
	d.cancel()
	d.running.Wait()
	return errors.Join(err, d.history.Close(), d.account.eraseEndedHistory(d.sdk.Status()), d.sdk.Close())
}

// conversation is the SDK's name for a peer.
func conversation(peer string) client.Conversation {
	if talk.IsGroup(peer) {
		return client.InGroup(peer)
	}
	return client.With(peer)
}
