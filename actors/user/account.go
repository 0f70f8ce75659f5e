package user

import (
	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/hook"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// accountFeature is registration, passwords and deletion. The API verifies
// passwords; a request names the hash that it verified, which must still be current.
func accountFeature() userFeature {
	return userFeature{handlers: []handler{
		{body: (*nodepb.Ask_Register)(nil), public: true, run: (*stepper).register},
		{body: (*nodepb.Ask_GetCredentials)(nil), public: true, run: (*stepper).credentials},
		{body: (*nodepb.Ask_SetPassword)(nil), run: (*stepper).setPassword},
		{body: (*nodepb.Ask_DeleteAccount)(nil), run: (*stepper).deleteAccount},
	}}
}

func (t *stepper) register(ask *nodepb.Ask) {
	switch m := ask.GetRegister(); {
	case m.GetSpelling() != "":
		t.registerSpelling(ask)
	case t.exists():
		t.fail(ask, fault.NameTaken())
	default:
		t.createAccount(m.GetName(), m.GetPassword())
		t.reportName()
		t.done(ask)
	}
}

func (t *stepper) createAccount(name, password string) {
	// Device numbers are never reused, not even by a later owner of the name.
	last := t.lastDevice()
	t.account = &storepb.AccountRow{
		Created: t.ctx.Now, Password: password, Profile: &storepb.Profile{Name: name}, LastDevice: last, Spellings: t.account.GetSpellings(),
	}
	if t.ctx.Level >= feature.Accounts {
		t.account.Generation, t.account.StartSeq, t.account.StartTime = last, t.lastSeq, t.lastTime
		for _, c := range t.convs {
			t.dropFormerReceipts(c)
		}
	}
	t.putAccount()
	t.raiseAccount(hook.UserCreated)
	t.effect(actor.Rewatch{})
}

func (t *stepper) credentials(ask *nodepb.Ask) {
	if !t.exists() {
		t.fail(ask, fault.New(fault.NotFound, "", "user: there is no such user"))
		return
	}
	t.answer(ask, &nodepb.Answer{Body: &nodepb.Answer_Credentials{Credentials: &nodepb.Credentials{Password: t.account.GetPassword()}}})
}

func (t *stepper) setPassword(ask *nodepb.Ask) {
	m := ask.GetSetPassword()
	if t.account.GetPassword() != m.GetOld() {
		t.fail(ask, fault.New(fault.PermissionDenied, fault.ReasonWrongPassword, "old: not the password"))
		return
	}
	var sessions []actor.Attachment
	if m.GetLogoutOthers() {
		if t.ctx.OutboxFull {
			t.fail(ask, outboxFull())
			return
		}
		sessions = t.unlinkOthers(ask.GetDevice())
	}
	t.account.Password = m.GetNew()
	t.putAccount()
	t.answerOnceEnded(ask, sessions)
}

func (t *stepper) deleteAccount(ask *nodepb.Ask) {
	switch {
	case t.account.GetPassword() != ask.GetDeleteAccount().GetPassword():
		t.fail(ask, fault.New(fault.PermissionDenied, fault.ReasonWrongPassword, "password: not right"))
	case t.ctx.OutboxFull:
		t.fail(ask, outboxFull())
	default:
		t.applyHeldAcks()
		t.answerOnceEnded(ask, t.eraseAccount())
	}
}

// eraseAccount deletes the user's own data, and returns the sessions that must close. It
// keeps what peers rely on: the orders and results of their sends, and the counters that
// must never repeat. Conversations stay in memory, because the store may lag behind them.
func (t *stepper) eraseAccount() (sessions []actor.Attachment) {
	t.loadFor(t.index)
	devices := t.devices
	t.devices = nil
	for _, d := range devices {
		sessions = append(sessions, t.end(d)...)
	}
	var gone []uint64
	var lost []string
	for _, it := range t.index {
		gone = append(gone, it.seq)
		lost = t.discard(it, lost)
	}
	t.index = nil
	for _, peer := range lost {
		t.conv(peer).advance()
	}
	if len(gone) > 0 {
		t.progress(gone, nil, lost...)
	}
	t.receipts(lost)
	t.deleteAccountRows()
	t.account = &storepb.AccountRow{Deleted: true, LastDevice: t.nextGeneration(), Spellings: t.account.GetSpellings()}
	t.putAccount()
	t.raiseAccount(hook.UserDeleted)
	t.reportName()
	t.effect(actor.Rewatch{})
	t.schedule()
	return sessions
}

func (t *stepper) putAccount() { t.put(mailbox.Account, nil, t.account) }
