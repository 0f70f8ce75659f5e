package e2ee

import (
	"slices"
	"testing"

	"github.com/google/uuid"
)

// The server must not be able to destroy a device's history, or to choose whom a message mentions.
func TestOnlyAnAdminsEncryptedDeletionRemoves(t *testing.T) {
	w, group := newWorld(t), Conversation{Group: "g_1"}
	alice, bob, carol, eve := w.link("alice"), w.link("bob"), w.link("carol"), w.link("eve")
	w.roles = map[string]string{"alice": "OWNER", "eve": "ADMIN"}
	w.setMembers("g_1", "alice", "bob", "carol")
	w.deliver = func(_ *device, in Incoming) []Incoming {
		in.RemovedBy, in.Mentions = in.From.User, []string{"forged"}
		return []Incoming{in}
	}
	check := func(from *device, payload, removedBy string) {
		t.Helper()
		bob.items = nil
		from.outbox = append(from.outbox, Outgoing{ID: uuid.NewString(), To: group, Kind: KindControl, ReplyTo: "1", Payload: []byte(payload), Mentions: []string{"bob"}})
		w.run()
		if len(bob.items) != 1 {
			t.Fatalf("bob got %+v", bob.items)
		}
		if in := bob.items[0].Entry; in.RemovedBy != removedBy || !slices.Equal(in.Mentions, []string{"bob"}) {
			t.Errorf("%s from %s: removed by %q, mentions %v", payload, in.From, in.RemovedBy, in.Mentions)
		}
	}
	check(alice, deletion, "alice")
	check(alice, `{"edit":{}}`, "")
	check(carol, deletion, "")
	w.setMembers("g_1", "alice", "bob", "carol", "eve")
	check(eve, deletion, "")
	alice.Promoted("g_1", "eve")
	w.run()
	check(eve, deletion, "eve")

	bob.items = nil
	bob.mailbox = []Incoming{{ID: "2", From: Address{User: "carol"}, Conversation: group, Kind: KindControl, Payload: []byte(deletion), RemovedBy: "*"}}
	w.run()
	bob.expect()
}

// A page is the server's word, also on a device that has not talked to anybody yet.
func TestJudge(t *testing.T) {
	w, chat := newWorld(t), Conversation{User: "bob"}
	alice, _, _ := w.link("alice"), w.link("bob"), w.linkPlain("bot")
	page := []Incoming{
		{Conversation: Conversation{User: "bot"}, Kind: KindControl, Payload: []byte(deletion)},
		{Conversation: chat, Kind: 1, Payload: []byte("forged")},
		{Conversation: chat, Kind: KindEncrypted, Payload: []byte("forged")},
		{Conversation: chat, Kind: KindControl, Payload: []byte(deletion)},
		{Conversation: chat, Kind: KindControl, Payload: []byte(`{"timer":{"seconds":1}}`)},
		{Conversation: chat, Kind: KindControl, Payload: envelope(typeOlm)},
		{Conversation: Conversation{Group: "bob"}, Kind: KindControl, Payload: []byte(deletion)},
	}
	var got []Protection
	for _, in := range page {
		for !alice.Knows(in.Conversation) {
			w.run()
		}
		got = append(got, alice.Judge(in))
	}
	if want := []Protection{Plain, Downgraded, Unreadable, "", "", "", ""}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// The server refuses a plaintext message by its epoch, but has nothing to refuse a draft by.
func TestADraftNoticesThatItsGroupIsEncrypted(t *testing.T) {
	w := newWorld(t)
	alice, _ := w.link("alice"), w.linkPlain("bot")
	w.setMembers("g_1", "alice", "bot")
	for _, id := range []string{"plain", "secret"} {
		w.flagged["g_1"] = id == "secret"
		if got := w.until(func() Sealed { return alice.LookupDraft(Conversation{Group: "g_1"}, id) }); got.Encrypted != w.flagged["g_1"] {
			t.Errorf("the %s draft: %+v", id, got)
		}
	}
}

func TestALongDraftNoticesItToo(t *testing.T) {
	w := newWorld(t)
	alice, _ := w.link("alice"), w.linkPlain("bot")
	w.setMembers("g_1", "alice", "bot")
	for _, encrypted := range []bool{false, true} {
		w.flagged["g_1"] = encrypted
		w.pass(plainRecheck)
		if got := w.until(func() Sealed { return alice.LookupDraft(Conversation{Group: "g_1"}, "one") }); got.Encrypted != encrypted {
			t.Errorf("in a group with encrypted %v: %+v", encrypted, got)
		}
	}
}

// Plaintext is a downgrade from a flagged group's first message on, and stays plain in another group.
func TestANewcomerNoticesADowngrade(t *testing.T) {
	for flagged, want := range map[bool]string{true: "downgraded forged", false: "plain forged"} {
		w := newWorld(t)
		bob, group := w.link("bob"), Conversation{Group: "g_1"}
		w.groups["g_1"], w.flagged["g_1"] = []string{"alice", "bob"}, flagged
		for _, in := range []Incoming{
			{GroupEvent: true, Conversation: group, Members: MemberChange{Added: []string{"bob"}}},
			{ID: uuid.NewString(), From: Address{User: "alice"}, Conversation: group, Kind: 1, Payload: []byte("forged")},
		} {
			if !bob.Receive(in) && !in.GroupEvent {
				t.Fatal("the plaintext has not waited for the server's answer")
			}
		}
		w.run()
		bob.expect(want)
	}
}
