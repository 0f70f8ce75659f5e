package user

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/user/table"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// historyWorld has alice and bob, who have no devices.
type historyWorld struct{ *world }

func newHistoryWorld(t *testing.T) historyWorld {
	w := newServerWorld(t, "alice", "bob")
	w.history = actor.Retention{For: actor.Forever}
	return historyWorld{w}
}

// say sends a text, or a CONTROL message if that is JSON.
func (w historyWorld) say(from, to, text string, ttl time.Duration) {
	w.now++
	origin := &nodepb.Origin{User: from, Generation: w.state(from).account.GetGeneration()}
	m := &nodepb.Send{Origin: origin, Id: messageID(text), Kind: uint32(clientpb.Kind_TEXT), Payload: []byte(text), Ttl: millis(ttl)}
	if strings.HasPrefix(text, "{") {
		m.Kind = uint32(clientpb.Kind_CONTROL)
	}
	w.submit(to, &nodepb.Ask{Asker: from, Server: true, Generation: origin.GetGeneration(), Body: &nodepb.Ask_Send{Send: m}})
}

func (w historyWorld) expect(user, peer string, want ...string) {
	var got []string
	read := &nodepb.Ask{Server: true, Body: &nodepb.Ask_ReadHistory{ReadHistory: &nodepb.ReadHistory{Conversation: peer}}}
	for _, e := range w.submit(user, read).GetHistoryPage().GetEntries() {
		got = append(got, string(e.GetMessage().GetPayload()))
	}
	if !slices.Equal(got, want) {
		w.fail("%s has %q with %s, want %q", user, got, peer, want)
	}
}

func (w historyWorld) expectErased(user, text string) {
	if slices.ContainsFunc(w.rowsOf(user), func(r row) bool { return r.key[0] == 'H' && bytes.Contains(r.value, []byte(text)) }) {
		w.fail("%s still stores %q", user, text)
	}
}

// Both users keep a message, even one that no device got, and the conversation stays listed.
func TestHistoryOutlivesTheMailbox(t *testing.T) {
	w := newHistoryWorld(t)
	w.say("alice", "bob", "hi", 0)
	w.say("alice", "alice", "note", 0)
	w.clock(100 * 24 * time.Hour)
	w.done()
	w.restart()
	w.expect("alice", "bob", "hi")
	w.expect("bob", "alice", "hi")
	w.expect("alice", "alice", "note")
	list := w.submit("bob", &nodepb.Ask{Server: true, Body: &nodepb.Ask_ListConversations{ListConversations: &nodepb.ListConversations{}}})
	if len(list.GetConversations().GetConversations()) != 1 {
		t.Errorf("bob's list is %v", list)
	}
}

// A blocked sender's history looks as always, and the other user keeps nothing.
func TestHistoryHidesABlock(t *testing.T) {
	w := newHistoryWorld(t)
	m, _ := (&storepb.BlockRow{}).MarshalVTStrict()
	w.rows[string(space.Key("bob", table.Blocks, []byte("alice")...))] = m
	w.restart()
	w.say("alice", "bob", "hi", 0)
	w.expect("alice", "bob", "hi")
	w.expect("bob", "alice")
}

// A ttl and a timer end a message in both histories, even if it overtakes the timer's copy.
func TestHistoryDisappears(t *testing.T) {
	const timer = `{"timer":{"seconds":60}}`
	w := newHistoryWorld(t)
	w.say("alice", "bob", "stays", 0)
	w.say("alice", "bob", "gone 1", time.Second)
	w.holding = true
	w.say("alice", "bob", timer, 0)
	w.say("bob", "alice", "gone 2", 0)
	w.holding = false
	w.say("alice", "bob", "gone 3", time.Hour)
	w.restart()
	w.clock(time.Minute)
	w.done()
	for user, peer := range map[string]string{"alice": "bob", "bob": "alice"} {
		w.expectErased(user, "gone")
		w.expect(user, peer, "stays", timer)
	}
}

// The next owner of a name gets neither the former one's history nor its late copies.
func TestHistoryEndsWithTheAccount(t *testing.T) {
	w := newHistoryWorld(t)
	w.say("bob", "alice", "old 1", 0)
	w.holding = true
	w.say("alice", "bob", "old 2", 0)
	w.deleteAsOperator("alice")
	w.registerSpelling("alice")
	w.holding = false
	w.say("alice", "bob", "new", 0)
	w.expectErased("alice", "old")
	w.expect("alice", "bob", "new")
	w.expect("bob", "alice", "old 1", "old 2", "new")
}

// A message that overtakes the copy that ends a timer stays in both histories, or ends with its ttl.
func TestHistoryOvertakesATimersEnd(t *testing.T) {
	const on, off = `{"timer":{"seconds":60}}`, `{"timer":{}}`
	w := newHistoryWorld(t)
	w.say("alice", "bob", on, 0)
	w.holding = true
	w.say("alice", "bob", off, 0)
	w.say("bob", "alice", "stays", 0)
	w.say("bob", "alice", "an hour", time.Hour)
	w.holding = false
	w.done()
	for _, want := range [][]string{{on, off, "stays", "an hour"}, {on, off, "stays"}} {
		w.clock(40 * time.Minute)
		w.done()
		w.expect("bob", "alice", want...)
		w.expect("alice", "bob", want...)
	}
}

// A clear also covers a message that got `sent`, and whose copy is on its way.
func TestClearAwaitsCopies(t *testing.T) {
	w := newHistoryWorld(t)
	w.holding = true
	w.say("alice", "bob", "regret", 0)
	await := &nodepb.Ask{Asker: "alice", Body: &nodepb.Ask_AwaitCopies{AwaitCopies: &nodepb.AwaitCopies{}}}
	w.submit("bob", await)
	if w.commit(); w.answers[await.GetRequest()] == nil { // the caller waits for the answer
		w.settle()
	}
	w.submit("alice", &nodepb.Ask{Server: true, Body: &nodepb.Ask_ClearHistory{ClearHistory: &nodepb.ClearHistory{Conversation: "bob"}}})
	w.holding = false
	w.done()
	w.expect("alice", "bob")
	if w.submit("nobody", await).GetDone() == nil || len(w.rowsOf("nobody")) > 0 {
		t.Error("a user without an account must answer, and store nothing")
	}
}

// A device's send by REST has its generation only in the request. It edits its own account's messages alone.
func TestNextOwnerEditsByREST(t *testing.T) {
	const edit = `{"edit":{"text":"changed"}}`
	w := newHistoryWorld(t)
	w.say("alice", "bob", "old", 0)
	w.deleteAsOperator("alice")
	w.registerSpelling("alice")
	generation := w.state("alice").account.GetGeneration()
	w.now++
	origin := &nodepb.Origin{User: "alice", Device: generation + 1, Generation: generation}
	own := &nodepb.Send{Origin: origin, Id: messageID("new"), Kind: uint32(clientpb.Kind_TEXT), Payload: []byte("new")}
	w.submit("bob", &nodepb.Ask{Asker: "alice", Device: generation + 1, Generation: generation, Body: &nodepb.Ask_Send{Send: own}})
	for _, target := range []string{"old", "new"} {
		m := &nodepb.Send{
			Origin: &nodepb.Origin{User: "alice", Device: generation + 1},
			Id:     messageID("e " + target), ReplyTo: messageID(target), Kind: uint32(clientpb.Kind_CONTROL), Payload: []byte(edit),
		}
		w.submit("bob", &nodepb.Ask{Asker: "alice", Device: generation + 1, Generation: generation, Body: &nodepb.Ask_Send{Send: m}})
	}
	w.expect("bob", "alice", "old", "new", edit)
}
