package chat

import (
	"archive/zip"
	"bytes"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/rookery-im/rookery/apps/chat/talk"
	"github.com/rookery-im/rookery/client"
	"github.com/rookery-im/rookery/node"
)

func withHistory(cfg *node.Config) { cfg.History = node.HistoryForever }

// A new device shows each old message once and in order, across pages.
func TestFreshLogin(t *testing.T) {
	url, _ := startNode(t, withHistory)
	alice, bob, ctx := newPerson(t, url, "alice"), newPerson(t, url, "bob"), t.Context()
	alice.o.noEncryption, bob.o.noEncryption = true, true
	_, phone := alice.enter()
	defer phone.Close()
	b := bob.sit()
	defer b.leave()
	const total = pageSize + 20
	for i := range total {
		_, err := b.say("alice", fmt.Sprintf("note %03d", i), b.model.Now)
		succeed(t, err)
	}
	b.until("bob has sent everything", b.settled)
	for last := false; !last; {
		e, err := phone.Next(ctx)
		succeed(t, err)
		m, ok := e.(*client.Message)
		last = ok && m.Order == total
	}
	var export bytes.Buffer
	succeed(t, phone.Export(ctx, &export))
	_, err := zip.NewReader(bytes.NewReader(export.Bytes()), int64(export.Len()))
	succeed(t, err)

	succeed(t, phone.Close()) // it acks

	t.Setenv("ROOKERY_PASSWORD", alice.o.password)
	state := t.TempDir()
	run := func(input string, want ...string) string {
		t.Helper()
		var out bytes.Buffer
		succeed(t, Run(ctx, []string{"--server", url, "--user", "alice", "--state", state, "--no-encryption"}, strings.NewReader(input), &out, &out))
		for _, text := range want {
			if !strings.Contains(out.String(), text) {
				t.Fatalf("no %q in\n%s", text, &out)
			}
		}
		return out.String()
	}
	out := run("/to bob\n/list\n"+strings.Repeat("/more\n", total/20)+"/search NOTE 007\n", "* bob, 120 unread", "nothing earlier", "found 1 message")
	parts := slices.Collect(slices.Chunk(regexp.MustCompile(`\* #\d+ .* note (\d+)`).FindAllStringSubmatch(out, -1), 20))
	slices.Reverse(parts)
	lines := slices.Concat(parts...)
	for i := range total {
		if len(lines) != total || lines[i][1] != fmt.Sprintf("%03d", i) {
			t.Fatalf("note %d is out of place in\n%s", i, out)
		}
	}
	if out := run("/clear bob\n/history bob\n/search note\n", "cleared your history", "found 0 messages"); strings.Contains(out, "note") {
		t.Errorf("after /clear:\n%s", out)
	}
}

// A timer with a wrong date stays in the history after it was turned off, and must not come back on through a page.
func TestPageBringsNoReplacedTimer(t *testing.T) {
	now := time.Now()
	at := func(d time.Duration) uint64 { return uint64(now.Add(d).UnixMilli()) << 16 }
	timer := func(id string, d time.Duration, seconds uint32) talk.Arrived {
		return talk.Arrived{Conversation: "bob", ID: id, From: "bob", Time: at(d), Body: talk.TimerBody(seconds)}
	}
	page := []talk.Arrived{timer("before the list", -time.Hour, 0), timer("off", 0, 0), timer("on", 24*time.Hour, 60)}
	list := client.Timers{Changes: []client.Timer{{Seconds: 60, Time: client.Time(at(0) - 1)}, {Time: client.Time(at(0))}}}

	lines, err := withoutReplacedTimers(page, func() (client.Timers, error) { return list, nil })
	succeed(t, err)
	model := talk.New("alice")
	model.Step(talk.Paged{Conversation: "bob", Messages: lines})
	if c := model.Conversation("bob"); len(c.Lines) != 2 || c.TimerAt(at(25*time.Hour)) != 0 {
		t.Errorf("the chat has %d lines, and a timer of %v", len(c.Lines), c.TimerAt(at(25*time.Hour)))
	}
}

// Alice's first device has taken Bob's receipt, so only the list can give her next one the ticks.
func TestNewDeviceLearnsTicks(t *testing.T) {
	url, _ := startNode(t, withHistory)
	alice, bob := newPerson(t, url, "alice"), newPerson(t, url, "bob")
	alice.o.noEncryption, bob.o.noEncryption = true, true
	a, b := alice.sit(), bob.sit()
	defer b.leave()
	isRead := func() bool {
		c := a.model.Conversation("bob")
		return c != nil && c.State(&talk.Line{From: "alice", Order: 1, Time: 1}, "alice") == talk.Seen
	}
	_, err := a.say("bob", "hello", a.model.Now)
	succeed(t, err)
	b.until("bob has it", func() bool { c := b.model.Conversation("alice"); return c != nil && len(c.Lines) > 0 })
	_, err = b.perform(b.model.Read("alice"))
	succeed(t, err)
	a.until("the receipt", isRead)
	a.leave()

	alice = newPerson(t, url, "alice")
	alice.o.noEncryption, alice.o.register = true, false
	a = alice.sit()
	defer a.leave()
	a.until("the new device has the ticks", isRead)
}

// Mentions and an admin's removal work with and without encryption. A draft's text travels only without.
func TestMentionsDraftsAndRemoval(t *testing.T) {
	url, _ := startNode(t, withHistory)
	for _, encrypted := range []bool{false, true} {
		var sessions []*chatSession
		for _, name := range []string{"admin", "member"} {
			p := newPerson(t, url, fmt.Sprint(name, encrypted))
			p.o.noEncryption = !encrypted
			s := p.sit()
			defer s.leave()
			s.until("it is online", s.settled)
			_, _ = s.sdk.EncryptionStatus(t.Context()) // it waits until the keys, if any, are published
			sessions = append(sessions, s)
		}
		a, b, ctx := sessions[0], sessions[1], t.Context()
		until := func(what string, is func() bool) {
			t.Helper()
			for deadline := time.After(testTimeout); !is(); {
				select {
				case n := <-a.inbox:
					a.take(n)
				case n := <-b.inbox:
					b.take(n)
				case <-deadline:
					t.Fatalf("not so: %s", what)
				}
			}
		}
		g, _, err := a.sdk.CreateGroup(ctx, client.GroupDraft{Name: "g", Members: []string{b.model.Me}, Encrypted: encrypted, PastVisible: true, Data: `{"a":1}`})
		if err != nil || !g.PastVisible || g.Data != `{"a":1}` {
			t.Fatalf("%+v, %v", g, err)
		}
		text := "hi @" + a.model.Me
		_, err = b.say(g.ID, text, time.Now())
		succeed(t, err)
		until("it has arrived", func() bool { return a.has(g.ID, text) == 1 && b.settled() })
		k := newKeyboard(a)
		k.enters("/to " + g.ID)
		k.shows("(mentions you)")

		c := a.model.Conversation(g.ID)
		succeed(t, b.sdk.Stream(ctx, client.InGroup(g.ID), uuid.NewString(), "so\x1b[2J far"))
		until("the member is typing", func() bool { return len(c.Typing(time.Time{})) > 0 })
		if !encrypted {
			k.shows("so far (writing)")
		} else if len(c.Writing) > 0 {
			t.Error("an encrypted group shows a draft")
		}

		_, err = a.command(talk.Command{Name: "delete", Number: 1}, time.Now())
		succeed(t, err)
		until("it is deleted", func() bool { return a.has(g.ID, "[deleted]")+b.has(g.ID, "[deleted]") == 2 })
		page, err := b.sdk.History(ctx, client.InGroup(g.ID), client.HistoryQuery{})
		succeed(t, err)
		for _, e := range page.Events {
			if m, ok := e.(*client.Message); ok && m.Kind != client.KindControl {
				t.Errorf("the server still has %+v", m)
			}
		}
	}
}

// A deletion that goes through the queue, as an offline one does, leaves no ciphertext in the history.
// And the server passes on no draft of a client that takes an encrypted group for a plain one.
func TestWhatTheServerHasOfAnEncryptedGroup(t *testing.T) {
	url, _ := startNode(t, withHistory)
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	var sdks []*client.Client
	for _, name := range []string{"alice", "bob", "carol"} {
		p := newPerson(t, url, name)
		p.o.noEncryption = name != "alice"
		_, sdk := p.enter()
		defer sdk.Close()
		sdks = append(sdks, sdk)
	}
	alice, bob, carol := sdks[0], sdks[1], sdks[2]
	g, _, err := alice.CreateGroup(ctx, client.GroupDraft{Name: "g", Members: []string{"bob", "carol"}, Encrypted: true})
	succeed(t, err)
	group := client.InGroup(g.ID)
	send := func(d client.Draft, err error) string {
		t.Helper()
		succeed(t, err)
		sent, err := alice.Send(ctx, d)
		succeed(t, err)
		return sent.ID
	}
	id := send(client.GroupText(g.ID, "secret"), nil)
	send(client.EditDraft(group, id, "more secret"))
	send(client.DeleteDraft(group, id))
	for kept, poll := true, time.Tick(50*time.Millisecond); kept; <-poll { // ctx has the deadline
		page, err := bob.History(ctx, group, client.HistoryQuery{})
		succeed(t, err)
		kept = slices.ContainsFunc(page.Events, func(e client.Event) bool {
			m, ok := e.(*client.Message)
			return ok && m.RemovedBy == ""
		})
	}

	for ctx.Err() == nil { // a draft may be lost
		_ = bob.Stream(ctx, group, uuid.NewString(), "secret")
		soon, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
		e, _ := carol.Next(soon)
		cancel()
		if typing, ok := e.(*client.Typing); ok {
			if typing.Draft != "" {
				t.Errorf("carol sees the draft %q", typing.Draft)
			}
			return
		}
	}
	t.Error("carol does not see bob typing")
}

// A new device that reads a group's log does not get what its user has cleared.
func TestClearedGroupStaysCleared(t *testing.T) {
	url, _ := startNode(t)
	alice, ctx := newPerson(t, url, "alice"), t.Context()
	alice.o.noEncryption = true
	_, sdk := alice.enter()
	defer sdk.Close()
	g, _, err := sdk.CreateGroup(ctx, client.GroupDraft{Name: "g"})
	succeed(t, err)
	for _, text := range []string{"cleared", "kept"} {
		succeed(t, sdk.ClearHistory(ctx, client.InGroup(g.ID)))
		_, err = sdk.Send(ctx, client.GroupText(g.ID, text))
		succeed(t, err)
	}
	page, err := sdk.GroupHistory(ctx, g.ID, 0, 10)
	succeed(t, err)
	if len(page.Events) != 1 {
		t.Errorf("got %d entries, want only the last message", len(page.Events))
	}
}

// A member that has already paged back to its joining is told when the past opens, and can then read it.
func TestOpenedPast(t *testing.T) {
	url, _ := startNode(t, withHistory)
	alice, bob, ctx := newPerson(t, url, "alice"), newPerson(t, url, "bob"), t.Context()
	alice.o.noEncryption, bob.o.noEncryption = true, true
	_, owner := alice.enter()
	defer owner.Close()
	b := bob.sit()
	defer b.leave()
	g, _, err := owner.CreateGroup(ctx, client.GroupDraft{Name: "g"})
	succeed(t, err)
	_, err = owner.Send(ctx, client.GroupText(g.ID, "earlier"))
	succeed(t, err)
	succeed(t, owner.AddMember(ctx, g.ID, "bob"))
	b.until("bob is a member", func() bool { return b.has(g.ID, "alice added bob") == 1 })

	c := b.model.Conversation(g.ID)
	b.model.Step(talk.Paged{Conversation: g.ID})
	_, err = owner.UpdateGroup(ctx, g.ID, client.GroupUpdate{PastVisible: new(true)})
	succeed(t, err)
	b.until("bob is told", func() bool { return len(c.Lines) == 2 })
	if text := string(c.Lines[1].Body.Text); !strings.Contains(text, "from before they joined") || c.Past.Complete() {
		t.Errorf("%q; the past counts as complete: %t", text, c.Past.Complete())
	}
}
