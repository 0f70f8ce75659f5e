package user

import (
	"slices"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/ident"
	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// nameFeature keeps ids that differ only in case from being registered side by side.
//
// The actor of the lower-case id decides for all spellings. It registers its own id in one
// step. For another spelling, one batch stores the reservation and relays CreateAccount to
// that id, so no crash leaves a reservation without an account, and none has to time out.
// Every account with another spelling relays a NameStatus when it is created or deleted.
func nameFeature() userFeature {
	return userFeature{handlers: []handler{
		{body: (*nodepb.Ask_GetName)(nil), public: true, run: (*stepper).nameInfo},
		{body: (*nodepb.Ask_ReportName)(nil), public: true, level: feature.Accounts, run: (*stepper).reportNameOnRequest},
	}}
}

func (t *stepper) nameInfo(ask *nodepb.Ask) {
	info := &nodepb.NameInfo{Exists: t.exists(), Generation: t.account.GetGeneration()}
	if !t.exists() {
		info.Generation = t.lastDevice()
	}
	for _, s := range t.account.GetSpellings() {
		info.Spellings = append(info.Spellings, s.GetUser())
	}
	t.answer(ask, &nodepb.Answer{Body: &nodepb.Answer_NameInfo{NameInfo: info}})
}

// registerSpelling registers an id unless another spelling of it is in use.
func (t *stepper) registerSpelling(ask *nodepb.Ask) {
	m := ask.GetRegister()
	user := m.GetSpelling()
	other := slices.ContainsFunc(t.account.GetSpellings(), func(s *storepb.Spelling) bool { return s.GetUser() != user })
	switch {
	case t.exists() && user == t.id:
		t.fail(ask, fault.NameTaken())
	case t.exists() || other:
		t.fail(ask, fault.SpellingTaken())
	case user == t.id:
		t.createAccount(m.GetName(), m.GetPassword())
		t.done(ask)
	case t.ctx.OutboxFull:
		t.fail(ask, outboxFull())
	default:
		t.changeSpelling(user, func(s *storepb.Spelling) { s.Pending++ })
		t.relay(&storepb.Step{To: user, Body: &storepb.Step_CreateAccount{CreateAccount: &storepb.CreateAccount{
			Request: ask.GetRequest(), Name: m.GetName(), Password: m.GetPassword(),
		}}})
	}
}

// createReserved completes a registration that registerSpelling has allowed.
func (t *stepper) createReserved(m *storepb.CreateAccount) {
	ask := &nodepb.Ask{Request: m.GetRequest()}
	if t.exists() {
		t.fail(ask, fault.NameTaken())
	} else {
		t.createAccount(m.GetName(), m.GetPassword())
		t.done(ask)
	}
	t.relayStatus(&storepb.NameStatus{Settles: true})
}

// reportName tells the lower-case id that this account was created or deleted.
func (t *stepper) reportName() {
	if t.ctx.Level >= feature.Accounts && t.id != ident.FoldUser(t.id) {
		t.relayStatus(&storepb.NameStatus{})
	}
}

func (t *stepper) reportNameOnRequest(ask *nodepb.Ask) {
	switch {
	case t.id == ident.FoldUser(t.id):
		t.done(ask)
	case t.ctx.OutboxFull:
		t.fail(ask, outboxFull())
	default:
		t.relayStatus(&storepb.NameStatus{Request: ask.GetRequest()})
	}
}

func (t *stepper) relayStatus(m *storepb.NameStatus) {
	m.User, m.Exists = t.id, t.exists()
	t.relay(&storepb.Step{To: ident.FoldUser(t.id), Body: &storepb.Step_NameStatus{NameStatus: m}})
}

func (t *stepper) takeNameStatus(m *storepb.NameStatus) {
	t.changeSpelling(m.GetUser(), func(s *storepb.Spelling) {
		s.Exists = m.GetExists()
		if m.GetSettles() && s.GetPending() > 0 {
			s.Pending--
		}
	})
	if m.GetRequest() != 0 {
		t.done(&nodepb.Ask{Request: m.GetRequest()})
	}
}

// changeSpelling updates a reservation. It lasts while the account exists or is being
// created: the report of a deletion may cross a new CreateAccount.
func (t *stepper) changeSpelling(user string, change func(*storepb.Spelling)) {
	if t.account == nil {
		t.account = &storepb.AccountRow{Deleted: true}
	}
	list := t.account.GetSpellings()
	i := slices.IndexFunc(list, func(s *storepb.Spelling) bool { return s.GetUser() == user })
	if i < 0 {
		if len(list) >= limits.Spellings {
			return // the name is taken many times over
		}
		i, list = len(list), append(list, &storepb.Spelling{User: user})
	}
	if change(list[i]); !list[i].GetExists() && list[i].GetPending() == 0 {
		list = slices.Delete(list, i, i+1)
	}
	t.account.Spellings = list
	t.putAccount()
}
