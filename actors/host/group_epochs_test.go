package host

import (
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

func (c *chat) view() *nodepb.GroupView {
	return c.must(c.call("ann1", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Get{Get: &nodepb.GetGroup{}}})).GetGroup()
}

func (c *chat) update(by string, m *nodepb.UpdateGroup) *nodepb.Answer {
	return c.call(by, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Update{Update: m}})
}

func (c *chat) memberEpochs() []uint64 {
	return c.call("ann1", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_ListMembers{ListMembers: &nodepb.ListMembers{Limit: 10}}}).GetGroupMembers().GetEpochs()
}

// own makes a request the phone's own.
func (p *phone) own(ask *nodepb.Ask) (string, *nodepb.Ask) {
	ask.Asker, ask.Device = p.origin.GetUser(), p.origin.GetDevice()
	return ask.GetAsker(), ask
}

func (p *phone) unlink(other *phone) { p.chat.must(p.chat.ask(p.own(unlinking(other)))) }

func unlinking(p *phone) *nodepb.Ask {
	return &nodepb.Ask{Body: &nodepb.Ask_UnlinkDevice{UnlinkDevice: &nodepb.UnlinkDevice{Device: p.origin.GetDevice()}}}
}

// isLockedOut reports whether the user's actor refuses the phone's token.
func (p *phone) isLockedOut() bool {
	answer := p.chat.ask(p.own(&nodepb.Ask{Body: &nodepb.Ask_GetDevices{GetDevices: &nodepb.GetDevices{}}}))
	return answer.GetFault().GetReason() == fault.ReasonDeviceUnlinked
}

// askPatiently returns the answer that a request has when its gateway stops waiting, or nil.
func (c *chat) askPatiently(to string, ask *nodepb.Ask) *nodepb.Answer {
	id := c.start(to, ask)
	c.after(limits.AnswerTimeout)
	return c.answers[id]
}

// sendAt sends a message of ann1 that is encrypted for an epoch, and returns the reason of its refusal.
func (c *chat) sendAt(epoch uint64) string {
	ask := (&phone{chat: c, origin: &nodepb.Origin{User: "ann1", Device: 1}}).message("secret", 0)
	ask.GetSend().Epoch = epoch
	return c.ask(team, ask).GetFault().GetReason()
}

func certify(certificate string) *nodepb.Ask {
	return &nodepb.Ask{Body: &nodepb.Ask_PutKeys{PutKeys: &nodepb.PutKeys{
		Identity: &storepb.IdentityRow{Suite: "olm", Identity: []byte("i"), Certificate: []byte(certificate)},
	}}}
}

// newEncryptedTeam returns an encrypted group of ann1 and bob2, and bob's phone.
func newEncryptedTeam(t *testing.T) (*chat, *phone) {
	c := newChat(t, 100)
	bob := c.team("ann1", "bob2")[1]
	c.must(c.update("bob2", &nodepb.UpdateGroup{Encrypted: proto.Bool(true)}))
	return c, bob
}

// A group of release 0.2 gets an epoch. Any member may encrypt it, for good and without an event.
func TestGroupBecomesEncrypted(t *testing.T) {
	c := newChat(t, 100)
	c.openOld("plain-group")
	on := &nodepb.UpdateGroup{Encrypted: proto.Bool(true)}
	c.link("bob2")
	plain := c.view()
	if plain.GetEpoch() != 1 || !slices.Equal(c.memberEpochs(), []uint64{0, 0}) {
		t.Fatalf("a plain group after a link: %v, members at %v", plain, c.memberEpochs())
	}
	if f := c.update("bob2", &nodepb.UpdateGroup{Encrypted: proto.Bool(true), Name: proto.String("mine")}).GetFault(); f.GetCode() != "permission_denied" {
		t.Errorf("a member's change of the name: %v", f)
	}
	c.must(c.update("bob2", on))
	c.must(c.update("bob2", on))
	if f := c.update("ann1", &nodepb.UpdateGroup{Encrypted: proto.Bool(false)}).GetFault(); f.GetCode() != "failed_precondition" {
		t.Errorf("back to plain: %v", f)
	}
	c.crash(1)
	if v := c.view(); !v.GetEncrypted() || v.GetEpoch() != 2 || v.GetOrder() != plain.GetOrder() || !slices.Equal(c.memberEpochs(), []uint64{2, 2}) {
		t.Errorf("after %v: %v, members at %v", plain, v, c.memberEpochs())
	}
}

// Whatever changes the readers of a group raises its epoch, and marks only that member.
func TestWhatRaisesTheEpoch(t *testing.T) {
	c, bob := newEncryptedTeam(t)
	var tablet *phone
	ask := func(q *nodepb.Ask) func() { return func() { c.must(c.ask(bob.own(q))) } }
	refill := &nodepb.Ask{Body: &nodepb.Ask_PutKeys{PutKeys: &nodepb.PutKeys{Prekeys: []*storepb.Prekey{{Kind: "k", Id: "1", Key: []byte("k")}}}}}
	link := func() { tablet = c.link("bob2") }
	annAt := c.memberEpochs()[0]
	for _, step := range []struct {
		name   string
		do     func()
		raises bool
	}{
		{"first keys", ask(certify("")), true},
		{"first certificate", ask(certify("a")), true},
		{"same certificate", ask(certify("a")), false},
		{"other certificate", ask(certify("b")), true},
		{"refill", ask(refill), false},
		{"link", link, true},
		{"unlink", func() { bob.unlink(tablet) }, true},
		{"repeated unlink", func() { c.ask(bob.own(unlinking(tablet))) }, false},
		{"link", link, true},
		{"operator's unlink", func() {
			ask(&nodepb.Ask{Body: &nodepb.Ask_ManageUser{ManageUser: &nodepb.ManageUser{Body: &nodepb.ManageUser_Unlink{Unlink: tablet.origin.GetDevice()}}}})()
		}, true},
		{"link", link, true},
		{"new password", ask(&nodepb.Ask{Body: &nodepb.Ask_SetPassword{SetPassword: &nodepb.SetPassword{}}}), false},
		{"logoutOthers", ask(&nodepb.Ask{Body: &nodepb.Ask_SetPassword{SetPassword: &nodepb.SetPassword{LogoutOthers: true}}}), true},
		{"link", link, true},
		{"absence", func() { c.jump(limits.TimeToLive + time.Hour); bob.waiting(); c.rest() }, true},
		{"leave and join", func() { c.remove("ann1", "bob2"); c.must(c.set("ann1", "bob2", nil)) }, true},
		{"new role", func() { c.must(c.set("ann1", "bob2", storepb.GroupMember_ADMIN.Enum())) }, false},
	} {
		c.crash(2) // the user's list of groups is not in memory
		before := c.view().GetEpoch()
		step.do()
		if after := c.view().GetEpoch(); after > before != step.raises || !slices.Equal(c.memberEpochs(), []uint64{annAt, after}) {
			t.Fatalf("%s: epoch %d, then %d, with members at %v", step.name, before, after, c.memberEpochs())
		}
	}
	before := c.view().GetEpoch()
	c.must(c.ask("bob2", &nodepb.Ask{Body: &nodepb.Ask_ManageUser{ManageUser: &nodepb.ManageUser{Body: &nodepb.ManageUser_Delete{Delete: true}}}}))
	if v := c.view(); v.GetEpoch() <= before || v.GetMemberCount() != 1 {
		t.Errorf("epoch %d, and after an account's deletion %v", before, v)
	}
}

// A device must work while one group is unavailable, so an upload of keys waits only briefly. The change arrives in any case.
func TestChangeOfKeysWaitsForGroups(t *testing.T) {
	c, bob := newEncryptedTeam(t)
	before := c.view().GetEpoch()
	c.shards[1].Follow()
	id := c.start(bob.own(certify("a")))
	if c.after(limits.EpochWait / 2); c.answers[id] != nil {
		t.Fatalf("answered before the group knew: %v", c.answers[id])
	}
	if c.after(limits.EpochWait); c.answers[id].GetKeys() == nil {
		t.Fatalf("while the group's shard has no leader: %v", c.answers[id])
	}
	c.crash(1)
	c.crash(2)
	if c.after(5 * time.Second); c.view().GetEpoch() <= before {
		t.Errorf("the epoch is still %d", before)
	}
}

// While a group is unavailable, an unlinking locks the device out at once. But neither the call nor its
// repeat, even to a new leader, says that all is done before the group refuses its old epoch.
func TestUnlinkingSucceedsOnlyOnceGroupsKnow(t *testing.T) {
	byOperator := func(lost *phone) *nodepb.Ask {
		m := &nodepb.ManageUser{Body: &nodepb.ManageUser_Unlink{Unlink: lost.origin.GetDevice()}}
		return &nodepb.Ask{Body: &nodepb.Ask_ManageUser{ManageUser: m}}
	}
	logoutOthers := func(*phone) *nodepb.Ask {
		return &nodepb.Ask{Body: &nodepb.Ask_SetPassword{SetPassword: &nodepb.SetPassword{LogoutOthers: true}}}
	}
	deletion := func(*phone) *nodepb.Ask {
		return &nodepb.Ask{Body: &nodepb.Ask_DeleteAccount{DeleteAccount: &nodepb.DeleteAccount{}}}
	}
	for name, way := range map[string]struct {
		request  func(lost *phone) *nodepb.Ask
		byItself bool
		atLast   fault.Code
	}{
		"unlink":              {unlinking, false, fault.NotFound},
		"operator's unlink":   {byOperator, false, fault.NotFound},
		"logoutOthers":        {logoutOthers, false, ""},
		"logout":              {unlinking, true, fault.Unauthenticated},
		"deletion":            {deletion, true, fault.Unauthenticated},
		"operator's deletion": {func(*phone) *nodepb.Ask { return operatorsDeletion() }, false, fault.NotFound},
	} {
		t.Run(name, func(t *testing.T) {
			c, bob := newEncryptedTeam(t)
			lost := c.link("bob2")
			if way.byItself {
				bob = lost
			}
			old := c.view().GetEpoch()
			c.shards[1].Follow()

			first := c.start(bob.own(way.request(lost)))
			if !lost.isLockedOut() {
				t.Error("the device still works")
			}
			if c.after(limits.AnswerTimeout); c.answers[first].GetFault().GetReason() != fault.ReasonOutcomeUnknown {
				t.Errorf("the call: %v", c.answers[first])
			}
			c.crash(2)
			if a := c.askPatiently(bob.own(way.request(lost))); a.GetFault().GetReason() != fault.ReasonOutcomeUnknown {
				t.Errorf("its repeat: %v", a)
			}

			last := c.start(bob.own(way.request(lost)))
			c.settle()
			c.crash(1)
			for range 100 {
				if c.answers[last] == nil {
					c.after(50 * time.Millisecond)
				}
			}
			if a := c.answers[last]; a == nil || a.GetFault().GetCode() != string(way.atLast) {
				t.Errorf("the repeat while the group returns: %v", a)
			}
			if reason := c.sendAt(old); reason != fault.ReasonMembersChanged {
				t.Errorf("a send for the old devices is refused with %q", reason)
			}
		})
	}
}

// expectLateGroup fails the test unless a request gets outcome_unknown.
func (c *chat) expectLateGroup(to string, ask *nodepb.Ask) {
	c.t.Helper()
	if a := c.askPatiently(to, ask); a.GetFault().GetReason() != fault.ReasonOutcomeUnknown {
		c.t.Errorf("the answer to %v is %v", ask, a)
	}
}

// The name's next owner does not have the former one's groups.
func TestRepeatedLogoutWaitsAfterTheNameIsTaken(t *testing.T) {
	c, bob := newEncryptedTeam(t)
	c.shards[1].Follow()
	c.expectLateGroup("bob2", operatorsDeletion())
	c.register("bob2")
	c.expectLateGroup(bob.own(unlinking(bob)))
}

func TestDeletionOfQuarantinedUserWaitsForGroups(t *testing.T) {
	c, _ := newEncryptedTeam(t)
	c.damage(2, "bob2", mailbox.Mailbox, nil, garbage)
	c.expectQuarantined("bob2")
	c.shards[1].Follow()
	c.expectLateGroup("bob2", operatorsDeletion())
}

// No call has waited for the eviction of an absent device, so its owner's call must.
func TestUnlinkingEvictedDevicesWaitsForGroups(t *testing.T) {
	c, bob := newEncryptedTeam(t)
	evicted := &nodepb.Ask{Body: &nodepb.Ask_UnlinkDevice{UnlinkDevice: &nodepb.UnlinkDevice{Evicted: true}}}
	c.must(c.ask(bob.own(evicted)))
	c.shards[1].Follow()
	c.expectLateGroup(bob.own(evicted))
}

func login(replaceOldest bool) *nodepb.Ask {
	return &nodepb.Ask{Body: &nodepb.Ask_LinkDevice{LinkDevice: &nodepb.LinkDevice{ReplaceOldest: replaceOldest}}}
}

// newCrowdedTeam is newEncryptedTeam in which bob has the devices 1 to 10, of which 2 is the least needed.
func newCrowdedTeam(t *testing.T, withKeys bool) (*chat, *phone) {
	c, bob := newEncryptedTeam(t)
	for range limits.Devices - 1 {
		c.link("bob2")
	}
	c.after(time.Second)
	if withKeys {
		c.must(c.ask(bob.own(certify("a"))))
	}
	return c, bob
}

// expectNewest checks that the user has the devices 1 and 3 to 10, and one more.
func (p *phone) expectNewest(device uint32) {
	p.chat.t.Helper()
	var got []uint32
	for _, d := range p.chat.ask(p.own(&nodepb.Ask{Body: &nodepb.Ask_GetDevices{GetDevices: &nodepb.GetDevices{}}})).GetDevices().GetDevices() {
		got = append(got, d.GetDevice())
	}
	if want := []uint32{1, 3, 4, 5, 6, 7, 8, 9, 10, device}; !slices.Equal(got, want) {
		p.chat.t.Errorf("the devices are %v, want %v", got, want)
	}
}

// However often the login fails, and even if its leader does, the user loses one device and gains one.
func TestReplacingLoginSucceedsOnlyOnceGroupsKnow(t *testing.T) {
	c, bob := newCrowdedTeam(t, true)
	old := c.view().GetEpoch()
	c.shards[1].Follow()

	c.start("bob2", login(true))
	c.rest()
	c.crash(2)
	c.expectLateGroup("bob2", login(true))
	c.expectLateGroup("bob2", login(true))

	c.crash(1)
	device := c.askPatiently("bob2", login(true)).GetLinked().GetDevice()
	if reason := c.sendAt(old); reason != fault.ReasonMembersChanged {
		t.Errorf("a send for the old devices is refused with %q", reason)
	}
	bob.expectNewest(device)

	c.crash(2)
	if a := c.ask("bob2", login(false)); a.GetFault().GetReason() != fault.ReasonDeviceLimit {
		t.Errorf("a login that could only take the new device's place: %v", a)
	}
}

// A user at the limit is not locked out: a login without replaceOldest takes the failed one's place.
func TestOrdinaryLoginFollowsAFailedOne(t *testing.T) {
	c, bob := newCrowdedTeam(t, true)
	c.shards[1].Follow()
	c.expectLateGroup("bob2", login(true))
	bob.expectNewest(c.askPatiently("bob2", login(false)).GetLinked().GetDevice())
}

// A login must not take the place of one that still waits, or of a device that a backend has given a token.
func TestLoginSparesAnUnclaimedDeviceInUse(t *testing.T) {
	c, _ := newCrowdedTeam(t, true)
	c.shards[1].Follow()
	c.start("bob2", login(true))
	if a := c.ask("bob2", login(false)); a.GetFault().GetReason() != fault.ReasonDeviceLimit {
		t.Errorf("while the first login waits: %v", a)
	}

	c.after(limits.AnswerTimeout)
	if adopted := (&phone{chat: c, origin: &nodepb.Origin{User: "bob2", Device: limits.Devices + 1}}); adopted.isLockedOut() {
		t.Fatal("the failed login has left no device")
	}
	if a := c.ask("bob2", login(false)); a.GetFault().GetReason() != fault.ReasonDeviceLimit {
		t.Errorf("once its device is in use: %v", a)
	}
}

// A login succeeds without a late group if it removes no device, also while an unlinking waits for longer, or if the user has no keys.
func TestUnavailableGroupBlocksNoOtherLogin(t *testing.T) {
	for _, withKeys := range []bool{true, false} {
		c, bob := newCrowdedTeam(t, withKeys)
		c.shards[1].Follow()
		if withKeys {
			c.start(bob.own(unlinking(&phone{origin: &nodepb.Origin{Device: 2}})))
		}
		id := c.start("bob2", login(true))
		if c.after(limits.EpochWait + time.Second); c.answers[id].GetLinked() == nil {
			t.Errorf("with keys %t: %v", withKeys, c.answers[id])
		}
	}
}

func TestQuarantinedGroupBlocksNoLogin(t *testing.T) {
	c, bob := newCrowdedTeam(t, true)
	c.damage(1, team, 'G', nil, garbage)
	c.expectQuarantined(team)
	bob.expectNewest(c.ask("bob2", login(true)).GetLinked().GetDevice())
}

// The row is as release 0.9 stores it.
func TestStoredUnclaimedDevice(t *testing.T) {
	var row storepb.DeviceRow
	if err := row.UnmarshalVT([]byte("\x08\x0b\x18\x01\x40\x01")); err != nil || row.GetDevice() != 11 || !row.GetUnclaimed() {
		t.Errorf("the row is %v: %v", &row, err)
	}
}

// A quarantine can last for hours. The group takes its parked change before any send, so no call waits for it.
func TestQuarantinedGroupHoldsUpNoUnlinking(t *testing.T) {
	c, bob := newEncryptedTeam(t)
	lost := c.link("bob2")
	old := c.view().GetEpoch()
	repair := c.damage(1, team, 'G', nil, garbage)
	if reason := c.sendAt(old); reason != fault.ReasonQuarantined {
		t.Fatalf("a send during the quarantine is refused with %q", reason)
	}

	bob.unlink(lost)
	if a := c.ask(bob.own(unlinking(lost))); a.GetFault().GetCode() != string(fault.NotFound) {
		t.Errorf("the repeat: %v", a)
	}

	repair()
	reason := c.sendAt(old)
	for tries := 0; reason == fault.ReasonQuarantined && tries < 100; tries++ {
		c.after(50 * time.Millisecond)
		reason = c.sendAt(old)
	}
	if reason != fault.ReasonMembersChanged {
		t.Errorf("a send for the old devices is refused with %q", reason)
	}
}

// A group can become unavailable after it has added a user, and before the user has heard of that.
func TestUnlinkingReachesAGroupWhoseReservationHasLapsed(t *testing.T) {
	c := newChat(t, 100)
	c.team("ann1")
	c.must(c.update("ann1", &nodepb.UpdateGroup{Encrypted: proto.Bool(true)}))
	bob, lost := c.register("bob2"), c.link("bob2")
	account := c.reserve("ann1", "bob2").GetReserved().GetAccount()
	c.shards[2].Follow()
	c.must(c.call("ann1", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_SetMember{SetMember: &nodepb.SetMember{User: "bob2", Account: account}}}))
	old := c.view().GetEpoch()
	c.shards[1].Follow()
	c.crash(2)
	c.jump(limits.GroupReservation)

	list := c.must(c.ask(bob.own(&nodepb.Ask{Body: &nodepb.Ask_ListGroups{ListGroups: &nodepb.ListGroups{Limit: 10}}})))
	if groups := list.GetGroupIds().GetGroups(); len(groups) > 0 {
		t.Errorf("the list has %v", groups)
	}
	if a := c.askPatiently(bob.own(unlinking(lost))); a.GetFault().GetReason() != fault.ReasonOutcomeUnknown {
		t.Errorf("the call: %v", a)
	}

	c.crash(1)
	c.after(5 * time.Second)
	if reason := c.sendAt(old); reason != fault.ReasonMembersChanged {
		t.Errorf("a send for the old devices is refused with %q", reason)
	}
}

// A stale send is refused, and holds up those behind it. All of them can be sent again.
func TestStaleEpochKeepsTheOrder(t *testing.T) {
	c := newChat(t, 100)
	phones := c.team("ann1", "bob2", "cat2")
	ann, cat := phones[0], phones[2]
	var number uint64
	send := func(ask *nodepb.Ask, epoch, previous uint64) *nodepb.Answer {
		number++
		ask = proto.CloneOf(ask)
		m := ask.GetSend()
		m.Origin.Session, m.Number, m.Previous, m.Epoch = 1, number, previous, epoch
		return c.ask(team, ask)
	}
	old, early, first, second := c.view().GetEpoch(), ann.message("0", 0), ann.message("1", 0), ann.message("2", 0)
	c.must(send(early, old, 0))
	c.remove("ann1", "cat2")
	now := c.view().GetEpoch()
	if a := send(early, old, 1); !a.GetSent().GetDuplicate() {
		t.Errorf("a duplicate: %v", a)
	}
	got := []string{
		send(first, old, 2).GetFault().GetReason(), send(second, now, 3).GetFault().GetReason(),
		send(first, now+1, 2).GetFault().GetReason(), send(cat.message("3", 0), old, 0).GetFault().GetCode(),
	}
	if want := []string{fault.ReasonMembersChanged, fault.ReasonOutOfOrder, fault.ReasonMembersChanged, "permission_denied"}; !slices.Equal(got, want) {
		t.Errorf("refusals %q, want %q", got, want)
	}
	a, b := c.must(send(first, now, 2)).GetSent(), c.must(send(second, 0, number)).GetSent()
	if a.GetDuplicate() || b.GetDuplicate() || b.GetOrder() != a.GetOrder()+1 {
		t.Errorf("sent again: %v and %v", a, b)
	}
}
