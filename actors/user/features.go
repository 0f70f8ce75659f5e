package user

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/history"
	"github.com/rookery-im/rookery/actors/user/contacts"
	"github.com/rookery-im/rookery/actors/user/export"
	"github.com/rookery-im/rookery/actors/user/keys"
	"github.com/rookery-im/rookery/actors/user/plug"
	"github.com/rookery-im/rookery/actors/user/profile"
	"github.com/rookery-im/rookery/actors/user/statuses"
	"github.com/rookery-im/rookery/actors/user/table"
	"github.com/rookery-im/rookery/actors/user/vault"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/invariant"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// features registers the features. Their hooks run, and their rows are deleted, in this order.
func features() []userFeature {
	return []userFeature{
		accountFeature(),
		deviceFeature(),
		skipFeature(),
		bind(profileOf, profile.Spec()),
		messageFeature(),
		rewriteFeature(),
		blockFeature(),
		groupFeature(),
		nameFeature(),
		operatorFeature(),
		removalFeature(),
		purgeFeature(),
		bind(contactsOf, contacts.ListSpec()),
		bind(statusesOf, statuses.Spec()),
		pushFeature(),
		conversationFeature(),
		bind(keysOf, keys.Spec()),
		bind(vaultOf, vault.Spec()),
		bind(lookupsOf, contacts.LookupSpec()),
		bind(strangersOf, contacts.StrangerSpec()),
		relationFeature(),
		historyFeature(),
		timerFeature(),
		lateTimerFeature(),
		bind(exportOf, export.Spec()),
	}
}

// userFeature is a binding of any type.
type userFeature interface{ addTo(k *kind) }

// binding is a feature's spec, and the function that makes the feature for one user.
type binding[F any] struct {
	plug.Spec[F]
	of func(u *State) F
}

func bind[F any](of func(u *State) F, spec plug.Spec[F]) binding[F] { return binding[F]{spec, of} }

// kind is what all users of one event loop share.
type kind struct {
	settings Settings
	current  func() Settings // if set, it replaces settings before each step
	tables   []table.Spec
	handlers map[reflect.Type]plug.Handler[*State]
	scratch  scratch // for steps whose context has none

	// The hooks of all features; see plug.Spec.
	ignores  []func(*State, string) bool
	newOwner []func(*State, string, uint32)
	deadline []func(*State) uint64
	expire   []func(*State, uint64)
	deleted  []func(*State)
}

// Kind returns the actor kind of users. Their ids have no prefix.
func Kind(set Settings) actor.Kind { return newKind(set, features()).actorKind() }

// LiveKind is Kind with settings that may change between steps. Users are loaded off their
// goroutine, so current must be safe for concurrent use.
func LiveKind(current func() Settings) actor.Kind {
	k := newKind(current(), features())
	k.current = current
	return k.actorKind()
}

func (k *kind) actorKind() actor.Kind {
	load := func(id string, rows actor.Rows, attachments []actor.Attachment) (actor.Core, error) {
		s, err := k.load(id, rows, attachments)
		if err != nil {
			return nil, err
		}
		return s, nil
	}
	return actor.Kind{Name: "user", Reprieves: true, Load: load, Detach: detachUnloaded, BeginEra: k.beginEra, Deletion: forcedDeletion{k}, Parked: history.ParkedHolds}
}

func newKind(set Settings, list []userFeature) *kind {
	k := &kind{settings: set, handlers: map[reflect.Type]plug.Handler[*State]{}}
	for _, f := range list {
		f.addTo(k)
	}
	return k
}

func (k *kind) declares(rows mailbox.Kind) bool {
	return slices.ContainsFunc(k.tables, func(tb table.Spec) bool { return tb.Kind == rows })
}

func (f binding[F]) addTo(k *kind) {
	for _, tb := range f.Tables {
		invariant.Check(!tb.Kind.Reserved() && !k.declares(tb.Kind), "user: row kind %q is used twice", rune(tb.Kind))
		k.tables = append(k.tables, tb)
	}
	for _, h := range f.Handlers {
		_, taken := k.handlers[reflect.TypeOf(h.Body)]
		invariant.Check(!taken, "user: two handlers for %T", h.Body)
		run := func(u *State, ask *nodepb.Ask) { h.Run(f.of(u), ask) }
		k.handlers[reflect.TypeOf(h.Body)] = plug.Handler[*State]{From: h.From, Level: h.Level, Run: run}
	}
	if f.Ignores != nil {
		k.ignores = append(k.ignores, func(u *State, peer string) bool { return f.Ignores(f.of(u), peer) })
	}
	if f.NewOwner != nil {
		k.newOwner = append(k.newOwner, func(u *State, peer string, generation uint32) {
			f.NewOwner(f.of(u), peer, generation)
		})
	}
	if f.Deadline != nil {
		k.deadline = append(k.deadline, func(u *State) uint64 { return f.Deadline(f.of(u)) })
	}
	if f.Expire != nil {
		k.expire = append(k.expire, func(u *State, now uint64) { f.Expire(f.of(u), now) })
	}
	if f.AccountDeleted != nil {
		k.deleted = append(k.deleted, func(u *State) { f.AccountDeleted(f.of(u)) })
	}
}

func (u *State) handlerOf(ask *nodepb.Ask) plug.Handler[*State] {
	return u.kind.handlers[reflect.TypeOf(ask.GetBody())]
}

// ignores reports whether any feature makes the user ignore a peer.
func (u *State) ignores(peer string) bool {
	for _, ignores := range u.kind.ignores {
		if ignores(u, peer) {
			return true
		}
	}
	return false
}

// request checks who sends a REST request, and runs its handler.
func (u *State) request(ask *nodepb.Ask) {
	h := u.handlerOf(ask)
	refusal := cmp.Or(u.sessions.refuseForSessions(ask), u.admit(ask, h.From), rollCallOf(u).refuseProfile(ask))
	switch {
	case refusal.GetReason() == fault.ReasonDeviceUnlinked && ask.Unlinks():
		u.answers.refuseAsGone(ask, refusal)
		return
	case refusal != nil:
		u.fail(ask, refusal)
		return
	}

	switch f := u.ctx.Level.Require(h.Level, "this request"); {
	case h.Run == nil:
		u.fail(ask, fault.New(fault.Internal, "", "the node that holds this user does not support the request"))
	case f != nil:
		u.fail(ask, f)
	default:
		h.Run(u, ask)
	}
}

// admit returns why the sender may not make a request, or nil.
func (u *State) admit(ask *nodepb.Ask, from plug.Caller) *nodepb.Fault {
	switch d := u.devices.get(ask.GetDevice()); {
	case from == plug.AnyUser || from == plug.Anyone:
	case ask.GetServer():
		return u.refuseServer(ask, from)
	case !u.exists() || ask.GetAsker() != u.id || !d.fitsToken(ask.GetLinked()):
		return u.unlinked()
	case u.account.GetBanned():
		return fault.Banned(u.account.GetBannedUntil())
	default:
		u.devices.refreshSeen(d)
	}
	return nil
}
