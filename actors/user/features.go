package user

import (
	"reflect"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/invariant"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// features lists what a user can do by REST. Each feature has a file of its own.
func features() []userFeature {
	return []userFeature{
		accountFeature(), deviceFeature(), profileFeature(), messageFeature(), blockFeature(), groupFeature(), nameFeature(), operatorFeature(),
		contactFeature(), statusFeature(), pushFeature(), conversationFeature(), keyFeature(), vaultFeature(),
	}
}

// userFeature is what one feature adds to the user actor.
type userFeature struct {
	tables   []tableSpec
	handlers []handler
	// ignores, if set, reports whether the user ignores a peer. An ignored peer's
	// messages are accepted and discarded (but see blocked_keys.go). It gets no receipts, its typing and
	// signals are dropped, and it is not a contact.
	ignores func(s *State, peer string) bool
	// accountDeleted, if set, runs before the account and its rows are deleted.
	accountDeleted func(t *stepper)
}

// handler answers one type of REST request.
type handler struct {
	// body is a nil pointer of the request's type in nodepb.Ask.Body.
	body any
	// public requests need no linked device of this user.
	public bool
	// level is the cluster feature level below which the request is refused.
	level feature.Level
	run   func(t *stepper, ask *nodepb.Ask)
}

// kind is what all users of one event loop share.
type kind struct {
	settings Settings
	current  func() Settings // if set, it replaces settings before each step
	tables   []tableSpec
	handlers map[reflect.Type]handler
	ignores  []func(s *State, peer string) bool
	deleted  []func(t *stepper)
	scratch  scratch
}

// Kind returns the actor kind of users. Their ids have no prefix. All users of
// one Kind must run on the same goroutine.
func Kind(set Settings) actor.Kind { return newKind(set, features()).actorKind() }

// LiveKind is Kind with settings that may change between steps. Users are loaded off their
// goroutine, so current must be safe for concurrent use.
func LiveKind(current func() Settings) actor.Kind {
	k := newKind(current(), features())
	k.current = current
	return k.actorKind()
}

func (k *kind) actorKind() actor.Kind {
	return actor.Kind{Name: "user", Load: func(id string, rows actor.Rows, attachments []actor.Attachment) (actor.Core, error) {
		s, err := k.load(id, rows, attachments)
		if err != nil {
			return nil, err
		}
		return s, nil
	}}
}

func newKind(set Settings, list []userFeature) *kind {
	k := &kind{settings: set, handlers: map[reflect.Type]handler{}}
	for _, f := range list {
		for _, tb := range f.tables {
			taken := tb.kind.Reserved() || slices.ContainsFunc(k.tables, func(other tableSpec) bool { return other.kind == tb.kind })
			invariant.Check(!taken, "user: row kind %q is used twice", rune(tb.kind))
			k.tables = append(k.tables, tb)
		}
		for _, h := range f.handlers {
			_, taken := k.handlers[reflect.TypeOf(h.body)]
			invariant.Check(!taken, "user: two handlers for %T", h.body)
			k.handlers[reflect.TypeOf(h.body)] = h
		}
		if f.accountDeleted != nil {
			k.deleted = append(k.deleted, f.accountDeleted)
		}
		if f.ignores != nil {
			k.ignores = append(k.ignores, f.ignores)
		}
	}
	return k
}

func (s *State) handlerOf(ask *nodepb.Ask) handler {
	return s.kind.handlers[reflect.TypeOf(ask.GetBody())]
}

// ignores reports whether any feature makes the user ignore a peer.
func (s *State) ignores(peer string) bool {
	for _, ignores := range s.kind.ignores {
		if ignores(s, peer) {
			return true
		}
	}
	return false
}

// request checks who sends a REST request, and runs its handler.
func (t *stepper) request(ask *nodepb.Ask) {
	h := t.handlerOf(ask)
	if !h.public && ask.GetServer() {
		if f := t.refuseServer(ask); f != nil {
			t.fail(ask, f)
			return
		}
	} else if !h.public {
		d := t.device(ask.GetDevice())
		if !t.exists() || ask.GetAsker() != t.id || d == nil {
			t.fail(ask, unlinkedFault())
			return
		}
		if t.account.GetBanned() {
			t.fail(ask, fault.Banned())
			return
		}
		t.refreshSeen(d)
	}
	switch f := t.ctx.Level.Require(h.level, "this request"); {
	case h.run == nil:
		t.fail(ask, fault.New(fault.Internal, "", "the node that holds this user does not know the request"))
	case f != nil:
		t.fail(ask, f)
	default:
		h.run(t, ask)
	}
}

func (t *stepper) answer(ask *nodepb.Ask, a *nodepb.Answer) {
	a.Request = ask.GetRequest()
	t.effect(actor.ToConn{Msg: a})
}

func (t *stepper) fail(ask *nodepb.Ask, f *nodepb.Fault) {
	t.answer(ask, &nodepb.Answer{Body: &nodepb.Answer_Fault{Fault: f}})
}

func (t *stepper) done(ask *nodepb.Ask) {
	t.answer(ask, &nodepb.Answer{Body: &nodepb.Answer_Done{Done: &nodepb.Done{}}})
}
