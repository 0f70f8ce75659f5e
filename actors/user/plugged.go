package user

import (
	"slices"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/history"
	"github.com/rookery-im/rookery/actors/user/contacts"
	"github.com/rookery-im/rookery/actors/user/export"
	"github.com/rookery-im/rookery/actors/user/keys"
	"github.com/rookery-im/rookery/actors/user/profile"
	"github.com/rookery-im/rookery/actors/user/statuses"
	"github.com/rookery-im/rookery/actors/user/vault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// This file makes the features that have packages of their own, and is all that they can use of a user.

func profileOf(u *State) profile.Feature      { return profile.New(plugged{u}) }
func contactsOf(u *State) contacts.List       { return contacts.NewList(plugged{u}, &u.rows) }
func lookupsOf(u *State) contacts.Lookups     { return contacts.NewLookups(plugged{u}, &u.rows) }
func strangersOf(u *State) contacts.Strangers { return contacts.NewStrangers(plugged{u}, &u.rows) }
func statusesOf(u *State) statuses.Feature    { return statuses.New(plugged{u}, &u.rows) }
func keysOf(u *State) keys.Directory          { return keys.New(plugged{u}, &u.rows) }
func vaultOf(u *State) vault.Feature          { return vault.New(plugged{u}, &u.rows) }
func exportOf(u *State) export.Feature        { return export.New(plugged{u}) }

// plugged implements plug.User, and the interfaces that features add to it. Each feature sees only
// its own. It is one pointer, so making a feature allocates nothing.
type plugged struct{ u *State }

func (p plugged) ID() string                               { return p.u.id }
func (p plugged) Exists() bool                             { return p.u.exists() }
func (p plugged) Account() *storepb.AccountRow             { return p.u.account }
func (p plugged) SaveAccount()                             { p.u.putAccount() }
func (p plugged) Context() *actor.Context                  { return &p.u.ctx }
func (p plugged) Effect(e actor.Effect)                    { p.u.effect(e) }
func (p plugged) Answer(ask *nodepb.Ask, a *nodepb.Answer) { p.u.answer(ask, a) }
func (p plugged) Done(ask *nodepb.Ask)                     { p.u.done(ask) }
func (p plugged) Fail(ask *nodepb.Ask, f *nodepb.Fault)    { p.u.fail(ask, f) }
func (p plugged) Schedule()                                { p.u.schedule() }
func (p plugged) ScheduleBy(deadline uint64)               { p.u.soonest(deadline) }

// For contacts, status posts, the profile and the export.

func (p plugged) HasContact(user string) bool      { return contactsOf(p.u).Has(user) }
func (p plugged) HeardFrom(user string) bool       { return p.u.convs.heardFrom(user) }
func (p plugged) Ignores(user string) bool         { return p.u.ignores(user) }
func (p plugged) ShowsPresenceTo(user string) bool { return presenceOf(p.u).visibleTo(user) }
func (p plugged) HistoryView() history.View        { return historyOf(p.u).view() }

func (p plugged) Presence() (online bool, lastSeen uint64) {
	if rollCallOf(p.u).undecided() {
		return false, 0
	}
	return presenceOf(p.u).shownOnline(), p.u.devices.lastSeen()
}

func (p plugged) TellGroupsStatus() {
	groups := membershipsOf(p.u)
	groups.tellStatus(groups.ids()...)
}

// For the key directory.

func (p plugged) Devices() []uint32      { return slices.Collect(p.u.devices.numbers) }
func (p plugged) NoteKeys(device uint32) { p.u.devices.noteKeys(p.u.devices.get(device)) }
func (p plugged) CannotTellGroups() bool { return p.u.answers.cannotTellGroups() }
func (p plugged) TellGroups()            { p.u.answers.noteReaderAdded() }

func (p plugged) AnswerAfterGroups(ask *nodepb.Ask, answer *nodepb.Keys, reconnect bool) {
	l := pendingAnswer{request: ask.GetRequest(), keys: answer}
	if reconnect {
		l.waiting = p.u.sessions.askToReconnect(p.u.devices.get(ask.GetDevice()))
	}
	p.u.answers.await(l)
}

func (p plugged) TellCertificateReplaced(device uint32) {
	d := p.u.devices.get(device)
	event := p.u.devices.event(&storepb.DeviceEvent{CertificateReplaced: []uint32{device}})
	// Each event replaces the last, so that repeated uploads cannot fill the mailbox.
	p.u.index.append(event, d.recertified, nil)
	d.recertified = p.u.index.lastSeq
}

func (p plugged) TellFirstKeys() {
	p.u.index.append(p.u.devices.event(&storepb.DeviceEvent{}), 0, nil)
}

func (p plugged) TellPrekeysLow(devices ...uint32) {
	p.u.index.append(p.u.devices.event(&storepb.DeviceEvent{PrekeysLow: devices}), 0, nil)
}
