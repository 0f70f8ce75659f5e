package user

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/hook"
	"github.com/rookery-im/rookery/internal/domain/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// pair is a world in which Alice and Bob have two devices each, and show their presence to contacts.
type pair struct{ *home }

func newPair(t *testing.T) pair {
	p := pair{&home{world: newWorld(t.Fatalf), t: t}}
	for _, user := range []string{"alice", "bob"} {
		p.run("register "+user, "link "+user+" phone", "link "+user+" browser", "privacy "+user+"/1 contacts")
	}
	return p
}

func (p pair) firstDevice(user string) uint32 { return p.state(user).devices.list[0].number() }

// message is a silent message from a user's first device, with a payload for every other device.
func (p pair) message(from, to, text string) *nodepb.Send {
	p.ids++
	m := &nodepb.Send{
		Origin: &nodepb.Origin{User: from, Device: p.firstDevice(from), Generation: p.state(from).account.GetGeneration()}, Id: messageID(fmt.Sprint(p.ids)),
		Kind: uint32(clientpb.Kind_CONTROL), Push: uint32(clientpb.Send_NONE), Payload: []byte("fallback"), Others: p.state(from).devices.others(p.firstDevice(from)),
	}
	for _, user := range []string{from, to} {
		for _, d := range p.state(user).devices.list {
			if user == to || d.number() != p.firstDevice(from) {
				m.Payloads = append(m.Payloads, &nodepb.TargetPayload{User: user, Device: d.number(), Payload: []byte(text)})
			}
		}
	}
	return m
}

// post sends a message by REST right after an activation, so that a row that was not read panics.
func (p pair) post(to string, m *nodepb.Send) {
	p.t.Helper()
	p.reload(to, nil)
	ask := &nodepb.Ask{Asker: m.GetOrigin().GetUser(), Generation: m.GetOrigin().GetGeneration(), Body: &nodepb.Ask_Send{Send: m}}
	if a := p.submit(to, ask); a.GetSent() == nil {
		p.t.Fatalf("the send got %v", a)
	}
}

// exchange sends a silent or an ordinary message, which the recipient acks.
func (p pair) exchange(from, to string, silent bool) {
	p.t.Helper()
	m := p.message(from, to, "hi")
	if !silent {
		m.Kind = uint32(clientpb.Kind_TEXT)
	}
	p.post(to, m)
	p.world.ackAll(to, p.firstDevice(to))
}

func (p pair) expectContacts(want bool) {
	p.t.Helper()
	for user, peer := range map[string]string{"alice": "bob", "bob": "alice"} {
		p.reload(user, nil)
		ask := &nodepb.Ask{Asker: peer, Generation: p.state(peer).account.GetGeneration(), Body: &nodepb.Ask_GetProfile{GetProfile: &nodepb.GetProfile{}}}
		if got := p.submit(user, ask).GetProfile().GetLastSeen() != 0; got != want {
			p.t.Fatalf("%s sees the presence of %s: %v, want %v", peer, user, got, want)
		}
	}
}

func (p pair) expectNoConversation(user string) {
	p.t.Helper()
	ask := &nodepb.Ask{Asker: user, Device: 1, Body: &nodepb.Ask_ListConversations{ListConversations: &nodepb.ListConversations{After: "a"}}}
	if list := p.submit(user, ask).GetConversations(); list == nil || len(list.GetConversations()) > 0 {
		p.t.Fatalf("%s has the conversations %v", user, list)
	}
}

// An SDK answers a stranger's undecryptable message by itself, which must not show its user's presence.
func TestSilentMessagesMakeNoContact(t *testing.T) {
	p := newPair(t)
	p.exchange("alice", "bob", true)
	p.exchange("bob", "alice", true)
	p.expectContacts(false)
	p.expectNoConversation("alice")
	p.expectNoConversation("bob")

	p.exchange("alice", "bob", false)
	p.exchange("bob", "alice", true)
	p.expectContacts(false)

	p.exchange("bob", "alice", false)
	p.expectContacts(true)
	p.exchange("alice", "bob", true)
	p.exchange("bob", "alice", true)
	p.expectContacts(true)

	// Receipts can arrive in any order.
	late := &storepb.Watermark{Peer: "alice", Delivered: 1, Read: 1, Silent: 2}
	p.step("bob", actor.Relayed{Step: &storepb.Step{To: "bob", Body: &storepb.Step_Watermark{Watermark: late}}})
	p.done()
	p.expectContacts(true)

	// The next owner of a name starts as a stranger, whatever the former one wrote.
	p.run("delete alice/1", "register alice", "link alice phone", "privacy alice/3 contacts")
	p.exchange("alice", "bob", true)
	p.exchange("bob", "alice", false)
	p.expectContacts(false)
	p.exchange("alice", "bob", false)
	p.expectContacts(true)
}

// Release 0.2 took a silent message for the start of a chat, and the contacts of that time stay.
func TestEarlierContactsStay(t *testing.T) {
	p := pair{homeFrom(t, "silent-exchange")}
	p.exchange("alice", "bob", true)
	p.exchange("bob", "alice", true)
	p.expectContacts(true)
}

// blockingPair has Bob block Alice.
func blockingPair(t *testing.T) pair {
	p := newPair(t)
	p.run("block bob/1 alice")
	return p
}

// A blocked user must not see the blocker's picture and about text.
func TestBlockHidesThePictureAndTheAboutText(t *testing.T) {
	p := blockingPair(t)
	patch := &nodepb.PatchProfile{Name: new("Bob"), Picture: new("m_1"), About: new("away")}
	p.submit("bob", &nodepb.Ask{Asker: "bob", Device: 1, Body: &nodepb.Ask_PatchProfile{PatchProfile: patch}})
	seenBy := func(user string) string {
		ask := &nodepb.Ask{Asker: user, Generation: p.state(user).account.GetGeneration(), Body: &nodepb.Ask_GetProfile{GetProfile: &nodepb.GetProfile{}}}
		profile := p.submit("bob", ask).GetProfile().GetProfile()
		return profile.GetName() + profile.GetPicture() + profile.GetAbout()
	}
	if got := seenBy("alice"); got != "Bob" {
		t.Errorf("the blocked user sees %q", got)
	}
	p.run("unblock bob/1 alice")
	if got := seenBy("alice"); got != "Bobm_1away" {
		t.Errorf("after the block, she sees %q", got)
	}
}

// waiting returns the payloads of each message that waits for a device, and the count of dropped ones.
func (p pair) waiting(user string, device uint32) (texts []string, skipped uint64) {
	page := p.submit(user, &nodepb.Ask{Asker: user, Device: device, Body: &nodepb.Ask_List{List: &nodepb.List{Limit: 1000}}}).GetPage()
	for _, e := range page.GetEntries() {
		if m := e.GetMessage(); m != nil {
			text := string(m.GetPayload())
			for _, own := range m.GetPayloads() {
				text += " " + string(own.GetPayload())
			}
			texts = append(texts, text)
		}
	}
	return texts, page.GetSkipped()
}

func (p pair) expectWaiting(user string, device uint32, want ...string) {
	p.t.Helper()
	if got, _ := p.waiting(user, device); !slices.Equal(got, want) {
		p.t.Fatalf("%s/%d gets %q, want %q", user, device, got, want)
	}
}

// Bob must be able to read Alice in their group, and neither may notice anything else.
func TestBlockLetsKeysThrough(t *testing.T) {
	const wrapped = "\xE2\xEE\x09 \xE2\xEE\x09key \xE2\xEE\x09key"
	p := blockingPair(t)
	p.post("bob", p.message("alice", "bob", "key"))
	p.expectWaiting("bob", 1, wrapped)
	p.expectWaiting("alice", 2, "fallback key")
	p.expectNoConversation("bob")

	p.run("attach alice/1")
	p.reload("bob", nil)
	bySession := p.message("alice", "bob", "key")
	bySession.To, bySession.Origin = "bob", nil
	p.send(p.current["alice/1"], bySession)
	p.done()
	for _, spoil := range []func(*nodepb.Send){
		func(m *nodepb.Send) { m.Kind = uint32(clientpb.Kind_TEXT) },
		func(m *nodepb.Send) { m.Push = 0 },
		func(m *nodepb.Send) { m.Payloads = nil },
		func(m *nodepb.Send) { m.Payloads[1].Payload = make([]byte, limits.Payload) },
	} {
		m := p.message("alice", "bob", "other")
		spoil(m)
		p.post("bob", m)
	}
	p.expectWaiting("bob", 2, wrapped, wrapped)

	p.world.ackAll("bob", 1)
	if kinds := p.storedKinds("alice"); strings.Contains(kinds, "receipt") {
		t.Fatalf("during the block Alice has %s", kinds)
	}
	p.run("unblock bob/1 alice")
	if r := p.state("alice").convs.get("bob").theirs; r.delivered != 6 || !sameRanges(r.undelivered, spans(1, 6)) {
		t.Fatalf("after the block Alice has the receipt %+v, want all undelivered", r)
	}
}

// A blocked user gets sent for everything, but cannot fill the mailbox.
func TestBlockedKeysAreBounded(t *testing.T) {
	flood := func(p pair, n int, text string, want int) {
		t.Helper()
		for range n {
			p.post("bob", p.message("alice", "bob", text))
		}
		if got, skipped := p.waiting("bob", 2); len(got) != want || skipped != 0 {
			t.Fatalf("%d messages wait and %d were skipped, want %d and 0", len(got), skipped, want)
		}
	}
	p := blockingPair(t)
	flood(p, limits.BlockedEntries+2, "old", limits.BlockedEntries)

	// The absent browser does not keep new keys from the phone.
	p.world.ackAll("bob", 1)
	flood(p, 1, "new", limits.BlockedEntries)
	p.expectWaiting("bob", 1, "\xE2\xEE\x09 \xE2\xEE\x09new \xE2\xEE\x09new")

	flood(blockingPair(t), 4, strings.Repeat("x", 40<<10), 2)

	p = blockingPair(t)
	p.kind.settings.MailboxEntries = 8
	flood(p, 4, "key", 2)
}

// A blocked user's key must not reach the webhook, when it arrives or when it is acked.
func TestBlockedKeysRaiseNoWebhook(t *testing.T) {
	p := blockingPair(t)
	all, _ := hook.NewFilter(nil, nil)
	bob, m := p.state("bob"), p.message("alice", "bob", "key")
	ack := &nodepb.Ask{Asker: "bob", Device: 1, Body: &nodepb.Ask_AckUpTo{AckUpTo: &nodepb.AckUpTo{Seq: bob.index.lastSeq + 1}}}
	for _, in := range []actor.Input{m, ack} {
		if err := bob.Prepare(in, p.rowsOf("bob")); err != nil {
			t.Fatal(err)
		}
		for _, e := range bob.Step(actor.Context{Now: p.now, Level: p.level, Webhooks: all, Rows: p.rowsOf("bob")}, in).Effects {
			if job, ok := e.(actor.Enqueue); ok {
				t.Errorf("%T raises %v", in, job)
			}
		}
	}
	if got := bob.convs.get("alice").delivered; got != 1 {
		t.Errorf("the ack covers order %d, want 1", got)
	}
}
