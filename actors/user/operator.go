package user

import (
	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/feature"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// closeBanned is the close code for a refused token. Unlike closeUnlinked, it does not make
// a client forget its device.
const closeBanned = 4101

// operatorFeature is what the admin API does to an account. Clients cannot send its requests.
func operatorFeature() userFeature {
	return userFeature{handlers: []handler{
		{body: (*nodepb.Ask_ManageUser)(nil), public: true, level: feature.Accounts, run: (*stepper).manage},
	}}
}

func (t *stepper) manage(ask *nodepb.Ask) {
	if !t.exists() {
		t.fail(ask, fault.New(fault.NotFound, "", "user: there is no such user"))
		return
	}
	own := &nodepb.Ask{Request: ask.GetRequest()} // the request as the user would make it
	switch m := ask.GetManageUser().GetBody().(type) {
	case *nodepb.ManageUser_Inspect:
		t.inspect(ask)
	case *nodepb.ManageUser_Banned:
		t.ban(ask, m.Banned)
	case *nodepb.ManageUser_Password:
		own.Body = &nodepb.Ask_SetPassword{SetPassword: &nodepb.SetPassword{Old: t.account.GetPassword(), New: m.Password}}
		t.setPassword(own)
	case *nodepb.ManageUser_Unlink:
		own.Body = &nodepb.Ask_UnlinkDevice{UnlinkDevice: &nodepb.UnlinkDevice{Device: m.Unlink}}
		t.unlinkDevice(own)
	case *nodepb.ManageUser_Delete:
		own.Body = &nodepb.Ask_DeleteAccount{DeleteAccount: &nodepb.DeleteAccount{Password: t.account.GetPassword()}}
		t.deleteAccount(own)
	default:
		t.fail(ask, fault.New(fault.Internal, "", "the node that holds this user does not know the request"))
	}
}

func summaryOf(id string, a *storepb.AccountRow) *nodepb.UserSummary {
	return &nodepb.UserSummary{User: id, Name: a.GetProfile().GetName(), Created: a.GetCreated(), Banned: a.GetBanned()}
}

// inspect answers with counts and times. It shows neither messages nor whom the user talks to.
func (t *stepper) inspect(ask *nodepb.Ask) {
	out := &nodepb.UserDetails{
		Summary: summaryOf(t.id, t.account), HasPassword: t.account.GetPassword() != "",
		Entries: uint32(t.entries), Bytes: uint64(t.bytes), Blocks: uint32(t.rowCount(blockRow)), //nolint:gosec // bounded by quotas
	}
	for _, id := range t.rowKeys(membershipRow) {
		if t.isMember(id) {
			out.Groups++
		}
	}
	for _, d := range t.devices {
		details := &nodepb.DeviceDetails{
			Row:    &storepb.DeviceRow{Device: d.number(), Name: d.row.GetName(), Linked: d.row.GetLinked()},
			Online: d.online(), LastSeen: max(d.seen, d.used),
		}
		for i := t.after(d.acked()); i < len(t.index); i++ {
			if d.gets(&t.index[i]) {
				details.Waiting++
			}
		}
		out.Devices = append(out.Devices, details)
	}
	t.answer(ask, &nodepb.Answer{Body: &nodepb.Answer_UserDetails{UserDetails: out}})
}

// ban locks the user out, or lets it in again. Devices and the mailbox stay. The answer
// waits until the sessions have closed, so that none of their sends is accepted after it.
func (t *stepper) ban(ask *nodepb.Ask, banned bool) {
	t.account.Banned = banned
	t.putAccount()
	if !banned {
		t.done(ask)
		return
	}
	wasOnline := t.online()
	for _, d := range t.devices {
		if !d.online() {
			continue
		}
		for _, a := range [...]actor.Attachment{d.att, d.next} {
			if a.Conn != 0 {
				t.reply(a.Conn, &nodepb.Kick{Session: a.Session, Code: closeBanned, Reason: fault.BannedMessage})
				t.ending = append(t.ending, a)
			}
		}
		d.att, d.next = actor.Attachment{}, actor.Attachment{}
		t.markSeen(d)
	}
	t.wake(func(actor.Attachment) bool { return true })
	t.answerOnceEnded(ask, t.ending)
	if wasOnline {
		t.effect(actor.PresenceChanged{LastSeen: t.lastSeen()})
	}
	t.schedule()
}
