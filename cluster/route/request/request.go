// Package request lets any goroutine send a request to an actor and wait for the
// response. The REST and admin APIs use it in place of a session.
package request

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

var errUnknown = errors.New("the outcome of the request is unknown")

// Table holds the requests that await a response. It implements route.Requests.
// Ask is for any goroutine but the loop; all other methods are for the loop.
type Table struct {
	post     func(func()) bool
	tell     func(user string, msg nodepb.Input) error
	idPrefix func() *route.IDPrefix

	lastID  atomic.Uint64
	waiting map[uint64]*waiter // owned by the loop

	mu       sync.Mutex
	canceled []uint64
}

// waiter is a request without a response yet.
type waiter struct {
	answer   chan *nodepb.Answer // nil is sent if the outcome is unknown
	user     string
	origin   *nodepb.Origin // set if the actor may park the request
	sentAt   time.Time
	canceled atomic.Bool
}

// NewTable returns an empty Table. The function idPrefix returns nil until the node
// has joined its cluster, post runs a function on the loop, and tell sends an
// input to an actor.
func NewTable(idPrefix func() *route.IDPrefix, post func(func()) bool, tell func(string, nodepb.Input) error) *Table {
	return &Table{idPrefix: idPrefix, post: post, tell: tell, waiting: map[uint64]*waiter{}}
}

// Ask sends a request and waits for the response. A fault in the response is
// definite; after an error the outcome is unknown. A List that may park can also
// be answered by Woken, including when the actor has lost it.
//
// A request that is refused because its shard is changing leader is repeated for
// limits.RetryFor. One of unknown outcome never is.
func (t *Table) Ask(ctx context.Context, ask *nodepb.Ask) (*nodepb.Answer, error) {
	patience := limits.RetryFor
	if ask.NeedsAllSessions() {
		patience = limits.RetryForSessions
	}
	for until := time.Now().Add(patience); ; {
		a, err := t.attempt(ctx, ask)
		if a.GetFault().GetReason() != fault.ReasonLeaderChanged || time.Now().After(until) {
			return a, err
		}
		select {
		case <-time.After(limits.RetryEvery):
		case <-ctx.Done():
			return a, nil
		}
		if refusal := t.recheckSender(ctx, ask); refusal != nil {
			return refusal, nil
		}
	}
}

// recheckSender returns the refusal of a waiting send whose device may have been shut out meanwhile, or nil.
func (t *Table) recheckSender(ctx context.Context, ask *nodepb.Ask) *nodepb.Answer {
	if ask.GetSend() == nil || ask.GetDevice() == 0 {
		return nil
	}
	getDevices := &nodepb.Ask_GetDevices{GetDevices: &nodepb.GetDevices{}}
	a, err := t.Ask(ctx, &nodepb.Ask{User: ask.GetAsker(), Asker: ask.GetAsker(), Device: ask.GetDevice(), Body: getDevices})
	switch {
	case err != nil:
		return unavailable(ask, "the sender's shard does not answer")
	case a.GetFault() != nil:
		return a
	}
	return nil
}

func (t *Table) attempt(ctx context.Context, ask *nodepb.Ask) (*nodepb.Answer, error) {
	ask = proto.CloneOf(ask)
	idPrefix := t.idPrefix()
	if idPrefix == nil {
		return unavailable(ask, "this node is waiting to join its cluster"), nil
	}
	// In an Origin, the request id takes the place of a connection id.
	ask.Request = idPrefix.Request(t.lastID.Add(1))
	if o := ask.GetSend().GetOrigin(); o != nil {
		o.Conn = ask.GetRequest()
	}
	w := &waiter{answer: make(chan *nodepb.Answer, 1), user: ask.GetUser()}
	if p := ask.GetList().GetPark(); p != nil {
		p.Conn = ask.GetRequest()
		w.origin = &nodepb.Origin{Conn: p.GetConn(), User: ask.GetUser(), Device: ask.GetDevice()}
	}
	if !t.post(func() { t.send(ask, w) }) {
		return unavailable(ask, "the node is overloaded"), nil
	}
	select {
	case a := <-w.answer:
		if a == nil {
			return nil, errUnknown
		}
		return a, nil
	case <-ctx.Done():
		// The loop's queue may be full, so the cancellation does not go through
		// it. The queue may also still hold the request.
		w.canceled.Store(true)
		t.mu.Lock()
		t.canceled = append(t.canceled, ask.GetRequest())
		t.mu.Unlock()
		t.post(func() {})
		return nil, ctx.Err()
	}
}

func unavailable(ask *nodepb.Ask, why string) *nodepb.Answer {
	return &nodepb.Answer{Request: ask.GetRequest(), Body: &nodepb.Answer_Fault{Fault: fault.New(fault.Unavailable, "", "%s; try again", why)}}
}

func (t *Table) send(ask *nodepb.Ask, w *waiter) {
	if w.canceled.Load() {
		return
	}
	w.sentAt = time.Now()
	t.waiting[ask.GetRequest()] = w // first, because the response may arrive during tell
	if err := t.tell(ask.GetUser(), ask); errors.Is(err, fault.ErrLeaderChanged) {
		t.complete(ask.GetRequest(), &nodepb.Answer{Request: ask.GetRequest(), Body: &nodepb.Answer_Fault{Fault: fault.LeaderChanged()}})
	} else if err != nil {
		t.complete(ask.GetRequest(), unavailable(ask, "the shard for this request has no leader"))
	}
}

func (t *Table) complete(id uint64, a *nodepb.Answer) {
	if w, ok := t.waiting[id]; ok {
		delete(t.waiting, id)
		w.answer <- a
	}
}

// wake answers a parked request with Woken, unless it has already ended.
func (t *Table) wake(id uint64) {
	if w := t.waiting[id]; w != nil && w.origin != nil {
		t.complete(id, &nodepb.Answer{Request: id, Body: &nodepb.Answer_Woken{Woken: &nodepb.Woken{}}})
	}
}

// unpark frees the request's slot at its actor. If that fails, the leader has changed
// and has dropped the slot itself.
func (t *Table) unpark(w *waiter) { _ = t.tell(w.user, &nodepb.Unpark{Origin: w.origin}) }

// DropCanceled forgets the requests whose callers have stopped waiting.
func (t *Table) DropCanceled() {
	t.mu.Lock()
	canceled := t.canceled
	t.canceled = nil
	t.mu.Unlock()
	for _, id := range canceled {
		if w, ok := t.waiting[id]; ok {
			delete(t.waiting, id)
			if w.origin != nil {
				t.unpark(w)
			}
		}
	}
}

// Deliver passes an actor's output to the request that waits for it.
func (t *Table) Deliver(id route.Conn, msg proto.Message) {
	switch m := msg.(type) {
	case *nodepb.Answer:
		t.complete(m.GetRequest(), m)
	case *nodepb.Woken:
		t.wake(id)
	}
}

// Lost wakes a parked request that its actor has forgotten.
func (t *Table) Lost(id route.Conn, _ string) { t.wake(id) }

// Unknown fails a request whose outcome is unknown.
func (t *Table) Unknown(id route.Conn) { t.complete(id, nil) }

// LeaderChanged wakes the requests parked at the affected users' actors.
func (t *Table) LeaderChanged(affected func(user string) bool) {
	for id, w := range t.waiting {
		if w.origin != nil && affected(w.user) {
			t.wake(id)
			t.unpark(w) // in case the leader did not change after all
		}
	}
}

// Unsure fails the requests sent to the affected users before the given time,
// except those that may be parked.
func (t *Table) Unsure(affected func(user string) bool, before time.Time) {
	for id, w := range t.waiting {
		if w.origin == nil && w.sentAt.Before(before) && affected(w.user) {
			t.Unknown(id)
		}
	}
}
