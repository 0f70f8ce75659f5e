package chat

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/apps/chat/talk"
	"github.com/rookery-im/rookery/client"
)

func succeed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A member who joins later never gets the timer's message, and its clock may be wrong.
func TestTimerHoldsForALaterMember(t *testing.T) {
	url, _ := startNode(t)
	ctx, later := t.Context(), newPerson(t, url, "bob")
	a, sdk := later.enter()
	succeed(t, sdk.Close())
	bob := later.sit()
	defer func() { bob.leave() }()
	for _, name := range []string{"plain", "sealed"} {
		p := newPerson(t, url, name)
		p.o.noEncryption = name == "plain"
		_, owner := p.enter()
		defer owner.Close()
		g, _, err := owner.CreateGroup(ctx, client.GroupDraft{Name: name, Encrypted: name == "sealed"})
		succeed(t, err)
		timer, _ := client.TimerDraft(client.InGroup(g.ID), time.Hour)
		sent, err := owner.Send(ctx, timer)
		if succeed(t, err); sent.Encrypted != g.Encrypted {
			t.Fatalf("%s: %+v", name, sent)
		}
		succeed(t, owner.AddMember(ctx, g.ID, "bob"))
		_, err = owner.Send(ctx, client.Draft{To: timer.To, Payload: []byte("secret")})
		succeed(t, err)
		bob.until("it arrives", func() bool { return bob.has(g.ID, "secret") == 1 })
		succeed(t, bob.rewrite())
		bob.leave()
		bob = later.sit()
		bob.until("online", bob.settled)

		if bob.expire(time.Now().Add(2 * time.Hour)); bob.has(g.ID, "secret") != 1 {
			t.Errorf("%s: a fast clock has deleted the message", name)
		}
		slow := time.Now().Add(-2 * time.Hour)
		bob.expire(slow)
		_, err = bob.step(talk.Aged{At: slow.Add(61 * time.Minute)})
		succeed(t, err)
		if file, _ := os.ReadFile(a.history()); bob.has(g.ID, "secret") != 0 || strings.Contains(string(file), "secret") {
			t.Errorf("%s: the message is kept:\n%s", name, file)
		}
		if ttl := bob.ttl(talk.Post{Conversation: g.ID}); ttl != time.Hour {
			t.Errorf("%s: sends with a ttl of %v", name, ttl)
		}
	}
}

// A device that logs in after a direct chat's timer was set must still apply the timer. Encryption is off here, so the
// new device can learn the timer only from the server.
func TestTimerReachesALaterDevice(t *testing.T) {
	url, _ := startNode(t)
	ctx, first, later := t.Context(), newPerson(t, url, "alice"), newPerson(t, url, "alice")
	peer := newPerson(t, url, "bob")
	first.o.noEncryption, later.o.noEncryption, peer.o.noEncryption = true, true, true
	_, bob := peer.enter()
	defer bob.Close()
	_, sdk := first.enter()
	timer, _ := client.TimerDraft(client.With("bob"), time.Hour)
	_, err := sdk.Send(ctx, timer)
	succeed(t, err)
	wait, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for known, poll := (client.Timers{}), time.Tick(20*time.Millisecond); len(known.Changes) == 0; <-poll {
		known, err = sdk.Timers(wait, timer.To)
		succeed(t, err)
	}
	succeed(t, sdk.Close())
	_, sdk = later.enter()
	succeed(t, sdk.Close())
	alice := later.sit()
	defer func() { alice.leave() }()
	_, err = bob.Send(ctx, client.Draft{To: client.With("alice"), Payload: []byte("secret")})
	succeed(t, err)
	alice.until("it arrives", func() bool { return alice.has("bob", "secret") == 1 })
	if _, err := alice.step(talk.Aged{At: time.Now().Add(2 * time.Hour)}); err != nil || alice.has("bob", "secret") != 0 {
		t.Errorf("the message is kept: %v", err)
	}
}

// A user misses a timer change that a peer makes while blocked. After the block ends, the peer's next message carries
// the timer setting, both with and without end-to-end encryption.
func TestTimerThatWasSetDuringABlock(t *testing.T) {
	url, _ := startNode(t)
	for _, name := range []string{"plain", "sealed"} {
		ctx, blocker, blocked := t.Context(), newPerson(t, url, name+"-alice"), newPerson(t, url, name+"-bob")
		blocker.o.noEncryption, blocked.o.noEncryption = name == "plain", name == "plain"
		for _, p := range []*person{blocker, blocked} {
			_, sdk := p.enter()
			succeed(t, sdk.Close())
		}
		alice, bob := blocker.sit(), blocked.sit()
		defer alice.leave()
		defer bob.leave()
		say := func(from, to *chatSession, text string) {
			_, err := from.say(to.model.Me, text, time.Now())
			succeed(t, err)
			from.until("sent", from.settled)
			to.until("it arrives", func() bool { return to.has(from.model.Me, text) == 1 })
		}
		say(bob, alice, "before")

		succeed(t, alice.sdk.Block(ctx, bob.model.Me))
		timer, _ := client.TimerDraft(client.With(alice.model.Me), time.Hour)
		_, err := bob.compose(timer, "", time.Now())
		succeed(t, err)
		bob.until("sent", bob.settled)
		succeed(t, alice.sdk.Unblock(ctx, bob.model.Me))
		say(bob, alice, "secret")
		say(alice, bob, "answer")

		for s, peer := range map[*chatSession]string{alice: bob.model.Me, bob: alice.model.Me} {
			_, err := s.step(talk.Aged{At: time.Now().Add(2 * time.Hour)})
			if succeed(t, err); s.has(peer, "secret")+s.has(peer, "answer") != 0 || s.has(peer, "before") != 1 {
				t.Errorf("%s has the wrong messages", s.model.Me)
			}
		}
	}
}

// A version without timers said that it keeps the messages. Only those that come after the upgrade disappear.
func TestUpgradeKeepsTheHistory(t *testing.T) {
	url, _ := startNode(t)
	p := newPerson(t, url, "alice")
	_, sdk := p.enter()
	succeed(t, sdk.Close())
	alice := p.sit()
	defer func() { alice.leave() }()
	timer := fromBob(1, client.Encrypted, client.KindControl, `{"timer":{"seconds":60}}`, "")
	timer.Body.Text = "this chat still keeps them"
	succeed(t, alice.history.Append(timer))
	for i, text := range []string{"old", "new", "new"} { // the last follows a rewrite
		succeed(t, alice.history.Append(fromBob(uint64(2+i), client.Encrypted, client.KindText, text, "")))
		alice.leave()
		alice = p.sit()
		_, err := alice.step(talk.Aged{At: time.Now()})
		if succeed(t, err); alice.has("bob", "old") != 1 || alice.has("bob", "new") != 0 {
			t.Fatalf("start %d has %d old and %d new messages", i, alice.has("bob", "old"), alice.has("bob", "new"))
		}
	}
}

// A timer outlasts its line in the scrollback, and one that may be forged does not count.
func TestWhichTimerCounts(t *testing.T) {
	m := modelOf(
		fromBob(1, client.Encrypted, client.KindControl, `{"timer":{"seconds":60}}`, ""),
		fromBob(2, client.Downgraded, client.KindControl, `{"timer":{}}`, ""),
	)
	for i := range uint64(2000) {
		m.Step(talk.Arrived{Conversation: "bob", From: "bob", ID: time.Duration(i).String(), Time: 1<<60 + i})
	}
	if got := modelOf(m.Events()...).Conversation("bob").TimerAt(1 << 61); got != time.Minute {
		t.Errorf("the timer is %v", got)
	}
}

// Posts are not in the mailbox, so its end is not the end of the backlog. The last may have expired.
func TestLineModePrintsWaitingPosts(t *testing.T) {
	url, _ := startNode(t)
	t.Setenv("ROOKERY_PASSWORD", "correct horse")
	state := t.TempDir()
	run := func() string {
		var out strings.Builder
		args := []string{"--line", "--server", url, "--user", "bob", "--register", "--state", state, "--no-encryption", "--wait", "1h"}
		succeed(t, Run(t.Context(), args, strings.NewReader(""), &out, &out))
		return out.String()
	}
	run()
	_, alice := newPerson(t, url, "alice").enter()
	defer alice.Close()
	g, _, err := alice.CreateGroup(t.Context(), client.GroupDraft{Name: "news", Channel: true, Members: []string{"bob"}})
	succeed(t, err)
	for range 2 {
		for _, d := range []client.Draft{{Payload: []byte("post")}, {Payload: []byte("post")}, {Payload: []byte("brief"), TTL: time.Millisecond}} {
			d.To = client.InGroup(g.ID)
			_, err := alice.Send(t.Context(), d)
			succeed(t, err)
		}
		if out := run(); strings.Count(out, ": post\n") != 2 {
			t.Errorf("printed:\n%s", out)
		}
	}
}

// A forged joining with an old time must not put the server's timer before the history.
func TestAnAdoptedTimerBeginsAfterTheEncryptedMessages(t *testing.T) {
	url, _ := startNode(t)
	s := newPerson(t, url, "alice").sit()
	defer s.leave()
	s.model.Step(talk.Arrived{Conversation: "g_1", ID: "b1", From: "bob", Order: 1, Time: 500, Body: talk.Body{Text: "kept", Protection: talk.Encrypted}})
	timers := newLateTimers(s.controller)
	joined := &client.GroupEvent{Group: "g_1", Time: 100, Change: client.MembersAdded, Members: []client.Member{{User: "alice"}}}
	s.spawn(func() { _ = timers.before(s.ctx, joined) })
	s.until("a timer is owed", func() bool { return s.model.TimersOwed["g_1"] != 0 })
	if from := s.model.TimersOwed["g_1"]; from != 501 {
		t.Errorf("it is owed from %d", from)
	}
}

// The server drops an edit or a reaction after its ttl, also from the history. So that follows the target's timer, not the current one.
func TestAChangeLastsAsLongAsItsTarget(t *testing.T) {
	text := func(n uint64) talk.Arrived { return fromBob(n, client.Encrypted, client.KindText, "hello", "") }
	timer := func(n uint64, seconds string) talk.Event {
		return fromBob(n, client.Encrypted, client.KindControl, `{"timer":{"seconds":`+seconds+`}}`, "")
	}
	stays, timed := text(1), text(3)
	d := &controller{model: modelOf(stays, timer(2, "3600"), timed, timer(4, "60"))}
	for target, want := range map[string]time.Duration{stays.ID: 0, timed.ID: time.Hour} {
		for _, kind := range []string{talk.KindEdit, talk.KindReaction} {
			if got := d.ttl(talk.Post{Conversation: "bob", Content: &talk.Composed{Body: talk.Body{Kind: kind, ReplyTo: target}}}); got != want {
				t.Errorf("%s of %s: a ttl of %v, want %v", kind, target, got, want)
			}
		}
	}
}
