package user

import (
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// contactRow has the id of a contact as its key, and a ContactRow as its value.
const contactRow mailbox.Kind = 'p'

const dayMillis = uint64(24 * time.Hour / time.Millisecond)

// contactFeature is a user's contact list, and its daily limit of looked-up ids.
func contactFeature() userFeature {
	return userFeature{
		tables: []tableSpec{{kind: contactRow, inUse: (*storepb.AccountRow).GetHasContacts}},
		handlers: []handler{{
			body: (*nodepb.Ask_SetContact)(nil), level: feature.Media, run: (*stepper).setContact,
		}, {
			body: (*nodepb.Ask_ListContacts)(nil), level: feature.Media, run: (*stepper).listContacts,
		}, {
			body: (*nodepb.Ask_ChargeLookup)(nil), level: feature.Media, run: (*stepper).chargeLookup,
		}},
	}
}

// listed reports whether a user is on the contact list.
func (s *State) listed(user string) bool {
	_, ok := s.row(contactRow, user)
	return ok
}

// contactGeneration says which owner of a listed name is the contact.
func (s *State) contactGeneration(user string) uint32 {
	return decodeRow[storepb.ContactRow](s, contactRow, user).GetGeneration()
}

func (t *stepper) setContact(ask *nodepb.Ask) {
	m := ask.GetSetContact()
	user := m.GetUser()
	was, shown := t.listed(user), t.presenceVisibleTo(user)
	switch {
	case m.GetListed() == was && m.GetGeneration() <= t.contactGeneration(user):
	case !m.GetListed():
		t.deleteRow(contactRow, user)
	case user == t.id:
		t.fail(ask, fault.New(fault.InvalidArgument, "", "user: you cannot be your own contact"))
		return
	case !was && t.rowCount(contactRow) >= limits.Contacts:
		t.fail(ask, fault.New(fault.FailedPrecondition, "", "user: you have reached the limit of %d contacts", limits.Contacts))
		return
	default:
		t.setRow(contactRow, user, &storepb.ContactRow{Generation: m.GetGeneration()})
		if !t.account.GetHasContacts() {
			t.account.HasContacts = true
			t.putAccount()
		}
	}
	if shown != t.presenceVisibleTo(user) {
		t.effect(actor.Rewatch{User: user})
	}
	t.done(ask)
}

func (t *stepper) listContacts(ask *nodepb.Ask) {
	m := ask.GetListContacts()
	list := &nodepb.ContactList{End: true}
	for _, user := range t.rowKeys(contactRow) {
		if user <= m.GetAfter() {
			continue
		}
		generation := t.contactGeneration(user)
		if b := t.block(user); m.GetUnblocked() && b != nil && b.GetGeneration() >= generation {
			continue
		}
		if len(list.GetContacts()) == int(m.GetLimit()) {
			list.End = false
			break
		}
		list.Contacts = append(list.Contacts, &storepb.Contact{User: user, Generation: generation})
	}
	t.answer(ask, &nodepb.Answer{Body: &nodepb.Answer_Contacts{Contacts: list}})
}

func (t *stepper) chargeLookup(ask *nodepb.Ask) {
	day, used := t.account.GetLookupDay(), t.account.GetLookedUp()
	if today := t.ctx.Now / dayMillis; today != day && today+1 != day { // a new leader's clock may be just behind midnight
		day, used = today, 0
	}
	ids := ask.GetChargeLookup().GetIds()
	if left := limits.LookupIDs - used; ids > left {
		f := fault.New(fault.RateLimited, "", "users: you may look up %d ids a day, and have %d left", limits.LookupIDs, left)
		f.RetryAfterMs = uint32((day+1)*dayMillis - t.ctx.Now)
		t.fail(ask, f)
		return
	}
	t.account.LookupDay, t.account.LookedUp = day, used+ids
	t.putAccount()
	t.done(ask)
}
