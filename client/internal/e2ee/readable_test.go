package e2ee

import (
	"bytes"
	"maps"
	"slices"
	"testing"

	"maunium.net/go/mautrix/crypto/goolm/message"
)

// These tests are about the first promise: a message becomes readable, or its sender is told.

func (d *device) sendWithID(to, text string) string {
	d.offline = true
	d.send(to, text)
	id := d.outbox[len(d.outbox)-1].ID
	d.offline = false
	d.w.run()
	return id
}

func (d *device) verify(user string) {
	d.w.t.Helper()
	d.w.until(func() Sealed { return Sealed{Wait: d.Contact(user).Wait} })
	if err := d.SetVerified(user, d.Contact(user).SafetyNumber, true); err != nil {
		d.w.t.Fatal(err)
	}
	d.w.run()
}

// A password is enough for a reset, so what waited for the lost device needs the sender's word.
func TestAfterAResetTheSenderIsToldAndMaySendAgain(t *testing.T) {
	for _, to := range []string{"ben", "g_1"} {
		w := newWorld(t)
		anna, lost := w.link("anna"), w.link("ben")
		tablet := w.approved(anna)
		w.setMembers("g_1", "anna", "ben")
		lost.offline = true
		id := anna.sendWithID(to, "fetch the kids")

		ben := w.replace(lost, true)
		w.pass(holdTime)
		ben.expect("unreadable")
		anna.expect("keyChanged ben/0", "cannotRead [ben]")
		if n := tablet.items[len(tablet.items)-1].Notice; n == nil || n.Type != CannotRead || n.ID != id {
			t.Fatalf("the sender's other device got %+v", tablet.items)
		}
		if r := w.until(func() Sealed { return tablet.SendAgain(id, "ben") }).Refusal; r == nil || r.Reason != ReasonCannotResend {
			t.Errorf("a device without the message answers %+v", r)
		}
		if r := w.until(func() Sealed { return anna.SendAgain(id, "carol") }).Refusal; r == nil {
			t.Error("the message goes to someone outside its conversation")
		}
		w.until(func() Sealed { return anna.SendAgain(id, "ben") })
		ben.expect("late encrypted fetch the kids")
		anna.expect("canRead [ben]")
	}
}

func TestWithTheSameAccountKeyAMessageIsSentAgainByItself(t *testing.T) {
	w := newWorld(t)
	anna, lost := w.link("anna"), w.link("ben")
	lost.verify("anna")
	number, vault := lost.Contact("anna").SafetyNumber, lost.Secrets(nil)
	w.vaults["ben"], lost.offline = true, true
	anna.send("ben", "fetch the kids")

	ben := w.replace(lost, true)
	if s := ben.Status(); s.Wait || s.Approved || s.Code != "" {
		t.Fatalf("with a vault, the new device has the status %+v", s)
	}
	anna.expect("cannotRead [ben]")
	if err := ben.Restore(vault); err != nil {
		t.Fatal(err)
	}
	w.run()
	ben.expect("unreadable", "approved ben/2", "late encrypted fetch the kids")
	anna.expect("canRead [ben]")
	if c := ben.Contact("anna"); c.SafetyNumber != number || !c.Verified {
		t.Errorf("after the recovery, anna is %+v", c)
	}
}

func TestAMessageThatNoDeviceCouldReadIsRefused(t *testing.T) {
	w := newWorld(t)
	anna, ben, carol := w.link("anna"), w.link("ben"), w.link("carol")
	anna.send("ben", "hello")
	w.unlink(ben.env.self)
	for _, d := range []*device{anna, carol} { // carol has never seen his key
		d.send("ben", "secret")
		d.expectRefused(ReasonNoReader)
	}
	ben = w.link("ben")
	carol.send("ben", "secret")
	ben.expect("encrypted secret")
	w.expectHidden("secret")
}

// A first device publishes its identity, and a moment later its certificate. That is no reset.
func TestAMemberWhoIsStillSettingUpGetsTheMessageByItself(t *testing.T) {
	w := newWorld(t)
	anna := w.link("anna")
	carol := w.linkPlain("carol")
	carol.restart()
	carol.flush()
	w.setMembers("g_1", "anna", "carol")
	anna.send("g_1", "hello")
	anna.expect("cannotRead [carol]")
	carol.offline = false
	w.run()
	w.pass(senderKeyGrace)
	anna.expect("cannotRead [carol]", "canRead [carol]")
}

// An edit can fail before its message, while the new device knows nobody.
func TestAnEditThatWaitedForALostDeviceFollowsItsMessage(t *testing.T) {
	for _, recovers := range []bool{true, false} {
		w := newWorld(t)
		anna, lost := w.link("anna"), w.link("ben")
		anna.send("ben", "hello")
		vault := lost.Secrets(nil)
		w.vaults["ben"], lost.offline = recovers, true
		id := anna.sendWithID("ben", "at four")
		anna.outbox = append(anna.outbox, Outgoing{ID: "01935b3e-7c1a-7000-8000-5a3f1c9d2e41", To: Conversation{User: "ben"}, Kind: KindControl, ReplyTo: id, Payload: []byte("at five")})
		w.run()
		lost.mailbox[0], lost.mailbox[1] = lost.mailbox[1], lost.mailbox[0] // it fails while anna is a stranger
		ben := w.replace(lost, true)
		w.pass(shortHoldTime)
		ben.items = nil
		if !recovers {
			w.until(func() Sealed { return anna.SendAgain(id, "ben") })
		} else if err := ben.Restore(vault); err != nil {
			t.Fatal(err)
		}
		w.run()
		var got []string
		for _, item := range ben.items {
			if item.Entry != nil {
				got = append(got, string(item.Entry.Payload))
			}
		}
		if slices.Sort(got); !slices.Equal(got, []string{"at five", "at four"}) {
			t.Errorf("recovers %v: ben got %q", recovers, got)
		}
	}
}

func TestAnUnconfirmedMessageToAUserWithAKeylessDeviceIsReported(t *testing.T) {
	for _, to := range []string{"ben", "g_1"} {
		w := newWorld(t)
		anna, phone := w.link("anna"), w.link("ben")
		w.linkPlain("ben")
		w.setMembers("g_1", "anna", "ben")
		anna.send(to, "read")
		w.pass(confirmTime)
		anna.expect("unapprovedDevice ben/2")

		phone.offline = true
		anna.send(to, "only acked")
		anna.restart()
		w.pass(confirmTime)
		anna.expect("cannotRead [ben]")
		phone.offline = false
		w.run()
		anna.expect("canRead [ben]")
	}
}

func TestAFailedClaimMakesTheSenderLookAgain(t *testing.T) {
	w := newWorld(t)
	anna, old := w.link("anna"), w.link("ben")
	w.until(func() Sealed { return anna.Lookup(Conversation{User: "ben"}) })
	ben := w.approved(old)
	w.unlink(old.env.self)
	anna.send("ben", "hello")
	ben.expect("encrypted hello")
}

func TestADeviceThatIsApprovedLateReadsWhatCameMeanwhile(t *testing.T) {
	w := newWorld(t)
	anna, phone := w.link("anna"), w.link("ben")
	w.setMembers("g_1", "anna", "ben")
	laptop := w.link("ben")
	phone.offline = true
	anna.send("g_1", "in the group")
	anna.send("ben", "directly")
	anna.expect("unapprovedDevice ben/2", "cannotRead [ben]", "cannotRead [ben]")

	phone.offline = false
	w.run()
	anna.expect("canRead [ben]", "canRead [ben]")
	if _, err := phone.Approve(laptop.Status().Code); err != nil {
		t.Fatal(err)
	}
	w.run()
	w.pass(requestInterval)
	laptop.expect("unreadable", "unreadable", "approved ben/1", "late encrypted in the group", "late encrypted directly")
	anna.expect()
}

// The epoch makes a sender learn of a change that no event has told it of.
func TestAGroupMessageIsEncryptedForTheDevicesOfTheMoment(t *testing.T) {
	w := newWorld(t)
	anna, lost, carol := w.link("anna"), w.link("ben"), w.link("carol")
	w.setMembers("g_1", "anna", "ben")
	anna.send("g_1", "one")
	held := anna.groups.states["g_1"].key.megolm.SigningKey.PublicKey

	lost.offline = true
	ben := w.link("ben")
	ben.Reset()
	w.run()
	anna.send("g_1", "two")
	ben.expect("encrypted two")
	if bytes.Equal(held, anna.groups.states["g_1"].key.megolm.SigningKey.PublicKey) {
		t.Error("the lost device's key is still in use")
	}

	anna.offline = true
	w.setMembers("g_1", "anna", "ben", "carol")
	anna.offline, anna.mailbox = false, nil
	anna.send("g_1", "three")
	carol.expect("encrypted three")
}

func TestAStoreFromAnOldCopyHealsAndUsesNoKeyTwice(t *testing.T) {
	w := newWorld(t)
	anna, ben := w.link("anna"), w.link("ben")
	w.setMembers("g_1", "anna", "ben")
	used := map[[2]any]bool{}
	w.deliver = func(_ *device, in Incoming) []Incoming {
		var key [2]any
		kind, _, body := parseEnvelope(in.Payload)
		if prekey := (message.PreKeyMessage{}); kind == typePrekey && prekey.Decode(body) == nil {
			kind, body = typeOlm, prekey.Message
		}
		if olm := (message.Message{}); kind == typeOlm && olm.Decode(body) == nil {
			key = [2]any{string(olm.RatchetKey), olm.Counter}
		} else if megolm := (message.GroupMessage{}); kind == typeMegolm && megolm.Decode(body[sessionIDSize:]) == nil {
			key = [2]any{string(body[:sessionIDSize]), megolm.MessageIndex}
		} else {
			return []Incoming{in}
		}
		if used[key] {
			t.Errorf("a message of type %d uses key %d of its chain again", kind, key[1])
		}
		used[key] = true
		return []Incoming{in}
	}
	talk := func(text string) {
		t.Helper()
		for _, c := range []struct{ from, to *device }{{anna, ben}, {ben, anna}} {
			for _, to := range []string{"g_1", c.to.env.self.User} {
				c.to.items = nil
				c.from.send(to, text)
				w.pass(senderKeyGrace)
				c.to.expect("encrypted " + text)
			}
		}
	}
	talk("one")
	old := maps.Clone(ben.records)
	ben.send("anna", "after the copy")
	anna.restart()
	talk("two")
	talk("three")
	ben.records = old
	ben.restart()
	ben.send("g_1", "first")
	ben.send("anna", "first")
	talk("four")
	talk("five")
}

func TestAStoreFromBeforeTheApprovalGetsTheAccountKeyAgain(t *testing.T) {
	w := newWorld(t)
	phone, laptop := w.link("ben"), w.link("ben")
	old := maps.Clone(laptop.records)
	if _, err := phone.Approve(laptop.Status().Code); err != nil {
		t.Fatal(err)
	}
	w.run()
	laptop.records = old
	laptop.restart()
	w.run()
	if !laptop.Status().Approved {
		t.Error("the laptop is not approved, and no device can approve it")
	}

	thief := w.link("ben")
	thief.account.askForAccountKey()
	w.run()
	if thief.Status().Approved {
		t.Error("a device that was never approved got the account key by asking")
	}
}

func TestAGroupMessageLeavesAfterItsKey(t *testing.T) {
	w := newWorld(t)
	anna, ben := w.link("anna"), w.link("ben")
	w.setMembers("g_1", "anna", "ben")
	w.deliver = func(_ *device, in Incoming) []Incoming {
		anna.offline = anna.offline || in.Conversation.Group != "" // she closes as soon as it is sent
		return []Incoming{in}
	}
	anna.send("g_1", "goodbye")
	ben.expect("encrypted goodbye")
}

func TestASiblingForwardsASenderKey(t *testing.T) {
	w := newWorld(t)
	anna, phone := w.link("anna"), w.link("ben")
	laptop := w.approved(phone)
	w.setMembers("g_1", "anna", "ben")
	laptop.offline = true
	anna.send("g_1", "one")
	anna.send("g_1", "two")
	anna.offline = true
	laptop.mailbox = slices.DeleteFunc(laptop.mailbox, func(in Incoming) bool { return in.Kind == KindControl })
	laptop.offline = false
	w.run()
	w.pass(senderKeyGrace)
	laptop.expect("encrypted one", "encrypted two")
}

// A device without keys acks, and cannot report. So the sender does, once the device with the key is gone.
func TestTheAckOfADeviceWithoutKeysDoesNotCount(t *testing.T) {
	w := newWorld(t)
	anna, phone := w.link("anna"), w.link("ben")
	w.linkPlain("ben")
	anna.send("ben", "read")
	phone.offline = true
	id := anna.sendWithID("ben", "never read")
	w.unlink(phone.env.self)
	anna.items = nil
	w.pass(keylessRecheck)
	anna.Contact("ben")
	w.run()
	if len(anna.items) != 1 || anna.items[0].Notice.Type != CannotRead || anna.items[0].Notice.ID != id {
		t.Errorf("anna got %+v", anna.items)
	}
}

// The directory can say that a device is gone before the mailbox has given that device's confirmation.
func TestTheConfirmationOfAnUnlinkedDeviceEndsTheWarning(t *testing.T) {
	for _, c := range []struct {
		name, to         string
		keyless, unacked bool
	}{
		{name: "direct", to: "ben"},
		{name: "group", to: "g_1"},
		{name: "the other device has no keys", to: "ben", keyless: true},
		{name: "encrypted again after a lost ack", to: "g_1", unacked: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld(t)
			anna, phone := w.link("anna"), w.link("ben")
			tablet := w.approved(anna)
			w.setMembers("g_1", "anna", "ben")
			if c.keyless {
				w.linkPlain("ben")
			} else {
				w.link("ben").offline = true
			}
			anna.send(c.to, "one")

			phone.offline = true
			id := anna.sendWithID(c.to, "two")
			anna.offline, tablet.offline, phone.offline = true, true, false
			w.run()
			w.unlink(phone.env.self)

			annas, tablets := anna.mailbox, tablet.mailbox
			anna.mailbox, tablet.mailbox, anna.items, tablet.items = nil, nil, nil, nil
			anna.offline, tablet.offline = false, false
			anna.restart()
			if c.unacked {
				anna.outbox = []Outgoing{{ID: id, To: Conversation{Group: c.to}, Kind: 1, Payload: []byte("two")}}
				var r sentRecord
				anna.env.store.get(prefixSent+canonicalID(id), &r)
				r.Accepted, r.Awaits = false, false
				anna.sent.save(canonicalID(id), r)
			}
			anna.Contact("ben")
			w.run()
			anna.expect("cannotRead [ben]")
			tablet.expect("cannotRead [ben]")

			anna.mailbox, tablet.mailbox = annas, tablets
			w.run()
			anna.expect("canRead [ben]")
			tablet.expect("canRead [ben]")
		})
	}
}

func TestAReportReachesASendersNextDevice(t *testing.T) {
	w := newWorld(t)
	anna, ben := w.link("anna"), w.link("ben")
	anna.send("ben", "one")
	vault := anna.Secrets(nil)
	w.vaults["anna"] = true
	ben.lose(prefixSessions)
	ben.offline = true
	anna.send("ben", "two")
	w.unlink(anna.env.self)
	ben.offline = false
	w.run()
	w.pass(holdTime)

	anna = w.replace(anna, false)
	if err := anna.Restore(vault); err != nil {
		t.Fatal(err)
	}
	w.run()
	anna.expect("approved anna/2", "cannotRead [ben]")
}

// A request without a report, as release 0.2 sent it, may still wait in a mailbox.
func TestARequestWithoutAReportIsAnswered(t *testing.T) {
	w := newWorld(t)
	anna, ben := w.link("anna"), w.link("ben")
	id := canonicalID(anna.sendWithID("ben", "hello"))
	anna.offline = true
	ben.repairer.request(anna.env.self, control{Request: &[]string{id}})
	w.run()

	anna.offline, ben.offline = false, true
	w.run()
	if len(ben.mailbox) != 1 {
		t.Errorf("ben gets %d messages, want the repair", len(ben.mailbox))
	}
	anna.expect()
}

func TestAReadMarkDoesNotEndOnAnUnreadableMessage(t *testing.T) {
	w := newWorld(t)
	anna, ben := w.link("anna"), w.link("ben")
	anna.send("ben", "one")
	w.deliver = func(_ *device, in Incoming) []Incoming {
		in.Payload = in.Payload[:40]
		return []Incoming{in}
	}
	ben.offline = true
	anna.send("ben", "two")
	anna.send("ben", "three")
	w.deliver = nil
	anna.send("ben", "four")
	anna.offline, ben.offline = true, false
	w.run()
	for order, want := range map[uint64]uint64{1: 1, 2: 1, 3: 1, 4: 4} {
		if got := ben.ReadLimit(Conversation{User: "anna"}, order); got != want {
			t.Errorf("a mark at %d becomes %d, want %d", order, got, want)
		}
	}
}

func TestLostSignalsMakeNoWaitingMessageUnreadable(t *testing.T) {
	w := newWorld(t)
	anna, ben := w.link("anna"), w.link("ben")
	ben.offline = true
	anna.send("ben", "call me")
	var last Sealed
	for range 50 {
		last = w.until(func() Sealed { return anna.EncryptSignal("ben", []byte("ring")) })
	}
	waiting := ben.mailbox
	anna.offline, ben.offline, ben.mailbox = true, false, nil
	var opened Opened
	w.until(func() Sealed {
		opened = ben.DecryptSignal(anna.env.self, last.Payload)
		return Sealed{Wait: opened.Wait}
	})
	if opened.Protection != Encrypted {
		t.Errorf("the last signal is %s", opened.Protection)
	}
	ben.mailbox = waiting
	w.run()
	ben.expect("encrypted call me")
}

func TestABlockHidesDirectMessagesButNotThoseInAGroup(t *testing.T) {
	w := newWorld(t)
	anna, ben := w.link("anna"), w.link("ben")
	w.setMembers("g_1", "anna", "ben")
	w.blocks[[2]string{"anna", "ben"}] = true
	ben.send("g_1", "one")
	anna.lose(prefixSenderKeys)
	ben.send("g_1", "two")
	w.pass(senderKeyGrace)
	anna.expect("encrypted one", "encrypted two")

	laptop := w.link("ben")
	ben.offline = true
	anna.send("ben", "goodbye")
	anna.expect("unapprovedDevice ben/2", "cannotRead [ben]")
	laptop.offline, ben.offline = true, false
	w.run()
	anna.expect("canRead [ben]")

	// A changed client could present a message as a key, which the server lets through.
	w.blocks = nil
	w.deliver = func(_ *device, in Incoming) []Incoming {
		in.Kind, in.Payload = KindControl, envelope(typeBlocked, in.Payload)
		return []Incoming{in}
	}
	ben.send("anna", "abuse")
	anna.expect()
}

func TestAnUnreadableMessageHoldsUpAGroupOnlyBriefly(t *testing.T) {
	w := newWorld(t)
	anna, ben := w.link("anna"), w.link("ben")
	w.setMembers("g_1", "anna", "ben", "mallory")
	w.link("mallory").offline = true
	anna.mailbox = append(anna.mailbox, Incoming{ID: "1", From: Address{"mallory", 1}, Conversation: Conversation{Group: "g_1"}, Kind: KindEncrypted, Payload: envelope(typeMegolm, make([]byte, 99))})
	ben.send("g_1", "hello")
	w.pass(shortHoldTime)
	anna.expect("unreadable", "encrypted hello")
}

// A sibling that is approved later gets a message by repair, and has missed the reports on it.
func TestALateSiblingLearnsWhoCannotRead(t *testing.T) {
	w := newWorld(t)
	phone, ben := w.link("anna"), w.link("ben")
	w.setMembers("g_1", "anna", "ben")
	laptop := w.link("anna")
	ben.offline = true
	phone.send("g_1", "hello")
	reporter := w.replace(ben, true)
	w.pass(holdTime)
	w.pass(holdTime)
	reporter.offline = true // or it would report again
	if _, err := phone.Approve(laptop.Status().Code); err != nil {
		t.Fatal(err)
	}
	w.run()
	w.pass(holdTime)
	for _, item := range laptop.items {
		if n := item.Notice; n != nil && n.Type == CannotRead && n.Users[0] == "ben" {
			return
		}
	}
	t.Error("the laptop was not told")
}
