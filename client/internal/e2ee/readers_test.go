package e2ee

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"
)

// These tests are about two promises: no plaintext by accident, and nobody reads silently.

func TestANewcomerEncryptsInAGroupWithABot(t *testing.T) {
	w := newWorld(t)
	anna, carol := w.link("anna"), w.link("carol")
	w.link("ben")
	w.linkPlain("bot")
	w.setMembers("g_1", "anna", "ben")
	anna.send("g_1", "hello")
	w.setMembers("g_1", "anna", "ben", "bot", "carol")
	carol.send("g_1", "secret")
	anna.expect("encrypted secret")
	carol.expect("cannotRead [bot]")
	w.expectHidden("secret")
}

func TestASenderThatTookAGroupForPlainLearnsOtherwise(t *testing.T) {
	w := newWorld(t)
	anna := w.link("anna")
	w.linkPlain("bot")
	w.setMembers("g_1", "anna", "bot")
	anna.send("g_1", "hello")
	w.flagged["g_1"] = true
	w.epochs["g_1"]++
	anna.send("g_1", "secret")
	anna.expect("cannotRead [bot]")
	w.expectHidden("secret")
}

func TestAMemberThatOnlyReadsTellsTheServerOfAnEncryptedGroup(t *testing.T) {
	w := newWorld(t)
	anna := w.link("anna")
	w.setMembers("g_1", "anna", "ben")
	anna.mailbox = append(anna.mailbox, Incoming{From: Address{"ben", 1}, Conversation: Conversation{Group: "g_1"}, Kind: KindControl, Payload: envelope(typeHint)})
	w.run()
	if !w.flagged["g_1"] {
		t.Error("a newcomer would take an encrypted group for a plain one")
	}
}

func TestAClientThatCannotFindOutSendsNothing(t *testing.T) {
	for _, c := range []struct{ to, refused string }{{"ben", "/identities"}, {"g_1", "/identities"}, {"g_1", "/groups/g_1"}, {"g_1", "/members"}} {
		w := newWorld(t)
		anna, ben := w.link("anna"), w.link("ben")
		w.setMembers("g_1", "anna", "ben")
		w.refuse = func(call Call) bool { return strings.Contains(call.Path, c.refused) }
		anna.send(c.to, "secret")
		anna.expectRefused(ReasonFailed)
		if c.to == "ben" && w.until(func() Sealed { return anna.EncryptStatus([]string{"ben"}, 1, []byte("secret")) }).Refusal == nil {
			t.Error("a status post goes out")
		}
		w.refuse = nil
		w.pass(failureRecheck)
		anna.send(c.to, "secret")
		ben.expect("encrypted secret")
		w.expectHidden("secret")
	}
}

func TestEveryMemberIsReportedBeforeItGetsAKey(t *testing.T) {
	w := newWorld(t)
	anna, ben, carol := w.link("anna"), w.link("ben"), w.link("carol")
	w.link("eve")
	w.setMembers("g_1", "anna", "ben")
	anna.send("g_1", "hello")
	anna.expectReaders()

	w.setMembers("g_1", "anna", "ben", "carol")
	ben.GroupChanged("g_1", MemberChange{Added: []string{"carol"}})
	w.run()
	carol.send("g_1", "hello")
	anna.send("g_1", "hello")
	anna.expectReaders("announced [carol] ben")
	carol.expectReaders("listed [anna ben]")

	w.groups["g_1"] = append(w.groups["g_1"], "eve") // without an event
	w.epochs["g_1"]++
	anna.send("g_1", "hello")
	anna.restart()
	anna.send("g_1", "hello")
	anna.expectReaders("unannounced [eve]")

	// The server says that it has removed carol, and goes on listing her.
	anna.GroupChanged("g_1", MemberChange{Removed: []string{"carol"}})
	anna.send("g_1", "hello")
	anna.expectReaders("unannounced [carol]")
}

// Apps do not show the members in the event that creates a group, and a server can send that event at any time.
func TestASecondCreationHidesNoMember(t *testing.T) {
	created := MemberChange{Created: true, Added: []string{"anna", "ben", "eve"}}
	for _, c := range []struct {
		forged []MemberChange
		want   string
	}{
		{[]MemberChange{created}, "unannounced [eve]"},
		{[]MemberChange{{Removed: []string{"anna"}}, created}, "listed [ben eve]"}, // as for any member who returns
	} {
		w := newWorld(t)
		anna := w.link("anna")
		w.link("ben")
		w.link("eve")
		w.setMembers("g_1", "anna", "ben")
		anna.send("g_1", "hello")

		w.groups["g_1"] = created.Added
		w.epochs["g_1"]++
		for _, change := range c.forged {
			anna.mailbox = append(anna.mailbox, Incoming{GroupEvent: true, Conversation: Conversation{Group: "g_1"}, Members: change})
		}
		anna.send("g_1", "secret")
		anna.expectReaders(c.want)
	}
}

// A device can write in a group before it has read the event that created the group.
func TestALateCreationWarnsOfNobody(t *testing.T) {
	w := newWorld(t)
	anna, ben := w.link("anna"), w.link("ben")
	w.link("carol")
	anna.offline = true
	w.setMembers("g_1", "anna", "ben", "carol")
	w.setMembers("g_1", "anna", "ben")
	events := anna.mailbox
	anna.mailbox, anna.offline = nil, false
	anna.send("g_1", "one")
	anna.mailbox = events
	anna.send("g_1", "two")
	anna.expectReaders("listed [ben]")
	ben.expect("encrypted one", "encrypted two")
}

// newStrangers returns a group of Anna and Ben, to which the server has added Eve and Mia. Anna has been warned of both.
func newStrangers(t *testing.T) (anna, ben, eve, mia *device) {
	w := newWorld(t)
	anna, ben, eve, mia = w.link("anna"), w.link("ben"), w.link("eve"), w.link("mia")
	w.setMembers("g_1", "anna", "ben")
	anna.send("g_1", "hello")
	w.setMembers("g_1", "anna", "ben", "eve", "mia")
	anna.send("g_1", "who is that?")
	anna.expectReaders("unannounced [eve mia]")
	return anna, ben, eve, mia
}

func (d *device) claimToHaveAdded(user string) {
	d.GroupChanged("g_1", MemberChange{Added: []string{user}})
	d.w.run()
}

func TestStrangersCannotAnnounceEachOther(t *testing.T) {
	anna, _, eve, mia := newStrangers(t)
	eve.claimToHaveAdded("mia")
	mia.claimToHaveAdded("eve")
	anna.expectReaders()
}

// A member who has joined by a link can add another before the link's author is online to announce it.
func TestAnAnnouncementCountsOnceItsAuthorIsAnnounced(t *testing.T) {
	anna, ben, eve, mia := newStrangers(t)
	eve.claimToHaveAdded("mia")
	mia.claimToHaveAdded("eve")
	anna.restart()
	ben.claimToHaveAdded("eve")
	anna.expectReaders("announced [eve] ben", "announced [mia] eve")
}

func TestAWaitingAnnouncementEndsWithEitherMembership(t *testing.T) {
	for _, stays := range []string{"eve", "mia"} {
		anna, ben, eve, _ := newStrangers(t)
		eve.claimToHaveAdded("mia")
		anna.w.setMembers("g_1", "anna", "ben", stays)
		anna.w.setMembers("g_1", "anna", "ben", "eve", "mia")
		ben.claimToHaveAdded("eve")
		anna.expectReaders("announced [eve] ben")
	}
}

func TestAContactThatOnlyATokenAddedIsReported(t *testing.T) {
	w := newWorld(t)
	phone := w.link("anna")
	w.link("ben")
	w.link("carol")
	w.link("eve")
	phone.ContactChanged("ben", true)
	laptop := w.approved(phone)
	phone.ContactChanged("carol", true)
	w.run()
	contacts := []string{"ben", "carol", "eve"}
	for _, d := range []*device{phone, laptop} {
		w.until(func() Sealed { return d.EncryptStatus(contacts, 1, []byte("post")) })
		d.expectReaders("unannounced [eve]")
		if got := d.UnannouncedContacts(contacts); !slices.Equal(got, []string{"eve"}) {
			t.Errorf("%s warns of %q", d.env.self, got)
		}
	}
}

func TestAReplacedCertificateIsNoticedAndCausesNoPlaintext(t *testing.T) {
	w := newWorld(t)
	anna, ben, carol := w.link("anna"), w.link("ben"), w.link("carol")
	anna.send("ben", "hello")
	genuine := ben.listed.Certificate
	ben.listed.Certificate = []byte("junk")
	anna.restart()
	anna.send("ben", "secret one")
	carol.send("ben", "secret two")
	carol.expectRefused(ReasonNoReader)

	ben.Refresh()
	w.run()
	ben.expect("encrypted hello", "encrypted secret one", "certificateReplaced ben/1")
	if !bytes.Equal(ben.listed.Certificate, genuine) {
		t.Error("the certificate was not put back")
	}
	w.expectHidden("secret")

	w.list = func(devices []listedDevice) []listedDevice {
		for i := range devices {
			devices[i].Certificate = nil
		}
		return devices
	}
	ben.Refresh()
	w.until(func() Sealed { return Sealed{Wait: ben.Status().Wait} })
	if ben.Status().Problem == "" {
		t.Error("the directory keeps hiding the certificate, and the status is well")
	}
}

func TestADeviceWithoutKeysIsReportedOnce(t *testing.T) {
	w := newWorld(t)
	anna, ben := w.link("anna"), w.link("ben")
	anna.send("ben", "one")
	w.linkPlain("ben")
	for _, text := range []string{"two", "three"} {
		ben.Refresh()
		anna.send("ben", text)
		w.pass(keylessRecheck)
	}
	anna.expect("unapprovedDevice ben/2")
	ben.expect("encrypted one", "encrypted two", "unapprovedDevice ben/2", "encrypted three")
}

func TestAProgramWithShortRunsIsToldOfItsUsersDeviceWithoutKeys(t *testing.T) {
	w := newWorld(t)
	ben := w.link("ben")
	w.linkPlain("ben")
	for range 2 {
		ben.restart()
		w.run()
	}
	ben.expect("unapprovedDevice ben/2")
}

// A member that sends nothing learns of a reset only when it is announced.
func TestAResetIsAnnouncedInGroupsThatTheNewDeviceHasNotSeen(t *testing.T) {
	w := newWorld(t)
	anna, lost := w.link("anna"), w.link("ben")
	w.setMembers("g_1", "anna", "ben")
	anna.send("g_1", "hello")
	anna.offline, lost.offline = true, true
	w.link("ben").Reset()
	w.run()
	if !slices.ContainsFunc(anna.mailbox, func(in Incoming) bool { return in.Conversation.Group == "g_1" }) {
		t.Error("the group has not heard of the reset")
	}
}

// An unlinking has no final answer while one of the user's groups is unavailable. The other devices must be locked out meanwhile.
func TestAResetUnlinksAllDevicesAtOnce(t *testing.T) {
	w := newWorld(t)
	phone := w.link("anna")
	w.approved(phone)
	w.approved(phone)
	phone.Reset()

	var unanswered []string
	for range 10 {
		for _, c := range phone.Flush().Calls {
			if c.Method == "DELETE" {
				unanswered = append(unanswered, c.Path)
				continue
			}
			status, answer := w.serve(phone, c)
			phone.Answer(c.ID, status, toJSON(answer))
		}
	}
	if want := []string{"/v1/devices/2", "/v1/devices/3"}; !slices.Equal(unanswered, want) {
		t.Errorf("the requests are %q, want %q", unanswered, want)
	}
}

func TestAVerificationProtectsEveryDeviceOfTheUser(t *testing.T) {
	w := newWorld(t)
	phone, lost := w.link("anna"), w.link("ben")
	laptop, tablet := w.approved(phone), w.approved(phone)
	tablet.offline = true
	phone.verify("ben")
	w.unlink(lost.env.self)
	thief := w.link("ben")
	laptop.send("ben", "secret")
	laptop.expectRefused(ReasonKeyChanged)

	// The tablet comes online with a queued message, and the directory answers before the backlog.
	tablet.Offline()
	tablet.queue(Conversation{User: "ben"}, "secret")
	for range 5 {
		tablet.transmit()
		tablet.flush()
	}
	tablet.offline = false
	w.run()
	tablet.expectRefused(ReasonKeyChanged)
	thief.expect()
}

// A stranger's key or signal is owed no report, and a blocked user must not learn who is online.
func TestAStrangersInvisibleMessageGetsNoAnswer(t *testing.T) {
	w := newWorld(t)
	anna, stranger := w.link("anna"), w.link("stranger")
	stranger.offline = true
	receive := func(id string, payload []byte, mentions ...string) {
		in := Incoming{ID: id, From: stranger.env.self, Conversation: Conversation{User: "stranger"}, Kind: KindControl, Payload: payload, Mentions: mentions}
		anna.mailbox = append(anna.mailbox, in)
	}
	for _, kind := range []byte{typeOlm, typePrekey, typeWithheld, typeOlm | noRepair} {
		junk := envelope(kind, []byte("junk"))
		receive(newInternalID(), junk)
		receive(uuid.NewString(), junk, keyMark)
		receive(uuid.NewString(), envelope(typeBlocked, junk))
		receive(newCopyID(uuid.NewString()), envelope(typeBlocked, junk))
	}
	receive(uuid.NewString(), envelope(typeOlm|noRepair, []byte("junk")))
	receive(newCopyID(uuid.NewString()), envelope(typeOlm|noRepair, []byte("junk")))
	receive(newCopyID(uuid.NewString()), envelope(typeBlocked))
	anna.DecryptSignal(stranger.env.self, appendPart(envelope(typeSignal), 1, envelope(typeOlm, []byte("junk"))))
	w.run()
	w.pass(holdTime)
	if len(stranger.mailbox) > 0 {
		t.Errorf("the stranger got %d messages", len(stranger.mailbox))
	}
}
