package host

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// conversations reads all parts of the list, and sorts it as the API does.
func (p *phone) conversations() (all []*nodepb.ConversationSummary) {
	for part := (&nodepb.ConversationList{}); !part.GetEnd(); {
		ask := &nodepb.Ask{Body: &nodepb.Ask_ListConversations{ListConversations: &nodepb.ListConversations{After: part.GetNext()}}}
		part = p.chat.must(p.request(ask)).GetConversations()
		all = append(all, part.GetConversations()...)
	}
	slices.SortStableFunc(all, func(a, b *nodepb.ConversationSummary) int { return cmp.Compare(b.GetTime(), a.GetTime()) })
	p.expectSameByName(all)
	return all
}

// expectSameByName checks that a later page, which names its peers, gets what the whole list has.
func (p *phone) expectSameByName(list []*nodepb.ConversationSummary) {
	var peers []string
	for _, c := range list {
		peers = append(peers, c.GetPeer())
	}
	var got []*nodepb.ConversationSummary
	for len(peers) > 0 {
		ask := &nodepb.Ask{Body: &nodepb.Ask_ListConversations{ListConversations: &nodepb.ListConversations{Peers: peers}}}
		part := p.chat.must(p.request(ask)).GetConversations()
		got, peers = append(got, part.GetConversations()...), peers[slices.Index(peers, part.GetNext())+1:]
	}
	if !slices.EqualFunc(got, list, func(a, b *nodepb.ConversationSummary) bool { return proto.Equal(a, b) }) {
		p.chat.t.Fatalf("by name, the conversations are %v, want %v", got, list)
	}
}

func (p *phone) expectList(want ...string) {
	p.chat.t.Helper()
	p.chat.rest()
	var got []string
	for _, c := range p.conversations() {
		if got = append(got, fmt.Sprint(c.GetPeer(), " ", c.GetUnread())); c.GetMuted() {
			got[len(got)-1] += " muted"
		}
	}
	if !slices.Equal(got, want) {
		p.chat.t.Fatalf("%s has the conversations %q, want %q", p.origin.GetUser(), got, want)
	}
}

func (p *phone) markRead(peer string, order uint64) {
	p.chat.must(p.request(&nodepb.Ask{Body: &nodepb.Ask_Read{Read: &nodepb.Read{Peer: peer, Order: order}}}))
}

func newListChat(t *testing.T) *chat {
	c := newChat(t, 1000)
	return c
}

func TestUnreadInDirectChats(t *testing.T) {
	c := newListChat(t)
	ann, bob, cat, eve := c.register("ann1"), c.register("bob2"), c.register("cat2"), c.register("eve1")
	bob.block("eve1")
	ann.sendTo("bob2")
	c.link("ann1").sendTo("bob2")
	cat.sendTo("bob2")
	eve.sendTo("bob2")
	ann.sendTo("bob2", asControl)
	ann.sendTo("cat2", asControl)
	bob.expectList("cat2 1", "ann1 2")
	cat.expectList("bob2 0")
	eve.expectList("bob2 0") // the block does not show

	ann.sendTo("bob2", forOneSecond)
	bob.expectList("ann1 3", "cat2 1")
	c.jump(time.Second)
	bob.expectList("cat2 1", "ann1 2")

	bob.fetch()
	bob.markRead("ann1", 1)
	bob.sendTo("bob2")
	c.crash(2)
	bob.expectList("bob2 0", "cat2 1", "ann1 1")
	for _, s := range bob.conversations() {
		bob.markRead(s.GetPeer(), s.GetOrder())
	}
	bob.expectList("bob2 0", "cat2 0", "ann1 0")
}

// The sender's actor is not on the path of a message, yet its list has each one's time.
func TestOwnMessagesOrderTheList(t *testing.T) {
	for _, how := range []string{"to offline users", "to connected users", "with a copy"} {
		c := newListChat(t)
		ann, peers := c.register("ann1"), map[string]*phone{"bob2": c.register("bob2"), "cat2": c.register("cat2")}
		if how == "to connected users" {
			peers["bob2"].connect()
			peers["cat2"].connect()
		}
		for _, to := range []string{"bob2", "cat2", "bob2", "cat2", "bob2"} {
			sent := ann.sendTo(to, func(m *nodepb.Send) { m.Copy = how == "with a copy" })
			c.rest()
			if how == "to connected users" {
				peers[to].ack()
				c.rest()
			}
			if first := ann.conversations()[0]; first.GetPeer() != to || first.GetTime() != sent.GetTime() {
				t.Fatalf("%s: the list begins with %v after %v to %s", how, first, sent, to)
			}
		}
	}
}

// The count is the same while the entries wait in the branch, in the mailbox, or are acked.
func TestUnreadInGroups(t *testing.T) {
	c := newListChat(t)
	phones := c.team("ann1", "bob2")
	ann, bob := phones[0], phones[1]
	bob.expectList(team + " 0")
	const rounds = limits.UncountedRanges + 3
	var last *nodepb.Sent
	for range rounds {
		last = ann.sendTo(team)
		bob.sendTo(team)
		ann.sendTo(team, asControl)
	}
	cat := c.register("cat2")
	c.must(c.set("ann1", "cat2", nil))
	ann.sendTo(team, forOneSecond)
	c.jump(time.Second)
	want := fmt.Sprint(team, " ", rounds)
	bob.expectList(want)
	cat.expectList(team + " 0")
	bob.connect()
	bob.expectList(want)
	c.crash(2)
	bob.expectList(want)
	bob.written = 0
	bob.fetch()
	bob.expectList(want)

	bob.markRead(team, last.GetOrder()-1)
	ann.sendTo("bob2")
	bob.expectList("ann1 1", team+" 1")
	ann.sendTo(team)
	bob.expectList(team+" 2", "ann1 1")
	cat.expectList(team + " 1")
	c.must(c.remove("ann1", "bob2"))
	bob.expectList("ann1 1")
}

func TestMutes(t *testing.T) {
	c := newListChat(t)
	bob := c.team("ann1", "bob2")[1]
	c.register("cat2").sendTo("bob2")
	for _, m := range []*nodepb.SetMute{{Peer: "g_other", Muted: true}, {Peer: "cat2", Muted: true, Until: c.now}} {
		if bob.mute(m) == nil {
			t.Errorf("%v was accepted", m)
		}
	}
	bob.mute(&nodepb.SetMute{Peer: team, Muted: true})
	bob.mute(&nodepb.SetMute{Peer: "cat2", Muted: true, Until: c.now + 60_000})
	c.crash(2)
	bob.expectList("cat2 1 muted", team+" 0 muted")
	c.jump(time.Minute)
	bob.expectList("cat2 1", team+" 0 muted")
	bob.mute(&nodepb.SetMute{Peer: team})
	bob.expectList("cat2 1", team+" 0")
}

func TestNextOwnerInheritsNoConversations(t *testing.T) {
	c := newListChat(t)
	ann, bob, cat := c.register("ann1"), c.register("bob2"), c.register("cat2")
	ann.sendTo("bob2")
	ann.sendTo("bob2")
	bob.sendTo("cat2")
	bob.fetch()
	bob.mute(&nodepb.SetMute{Peer: "ann1", Muted: true})
	cat.mute(&nodepb.SetMute{Peer: "bob2", Muted: true})
	c.must(bob.request(&nodepb.Ask{Body: &nodepb.Ask_DeleteAccount{DeleteAccount: &nodepb.DeleteAccount{}}}))
	bob = c.register("bob2")
	bob.expectList()
	ann.sendTo("bob2")
	bob.expectList("ann1 1")
	bob.sendTo("cat2", func(m *nodepb.Send) { m.Origin.Generation = 1 })
	bob.expectList("cat2 0", "ann1 1")
	cat.expectList("bob2 2")
}

func TestLongListIsReadInParts(t *testing.T) {
	c := newListChat(t)
	bob := c.team("ann1", "bob2")[1]
	const peers = limits.ConversationsPart + 2
	for i := range peers {
		ask := bob.message("hi", 0)
		ask.GetSend().Origin = &nodepb.Origin{User: fmt.Sprint("u", i, "-1"), Device: 1}
		c.start("bob2", ask)
	}
	bob.mute(&nodepb.SetMute{Peer: "z", Muted: true})
	seen := map[string]bool{}
	all := bob.conversations()
	for _, s := range all {
		seen[s.GetPeer()] = true
	}
	if len(all) != peers+2 || len(seen) != len(all) {
		t.Errorf("%d conversations with %d peers, want %d", len(all), len(seen), peers+2)
	}
}

// A session's run of messages to one offline user cannot change the order of its list.
func TestRunOfMessagesSharesANotice(t *testing.T) {
	c := newListChat(t)
	ann := c.register("ann1")
	c.register("bob2")
	number := uint64(0)
	inRun := func(m *nodepb.Send) {
		number++
		m.Origin.Session, m.Number, m.Previous = 1, number, number-1
	}
	first := ann.sendTo("bob2", inRun)
	ann.sendTo("bob2", inRun)
	if c.rest(); ann.conversations()[0].GetTime() != first.GetTime() {
		t.Error("the second message of a run caused a notice")
	}
	c.jump(time.Second)
	later := ann.sendTo("bob2", inRun)
	if c.rest(); ann.conversations()[0].GetTime() != later.GetTime() {
		t.Error("the time is more than a second behind")
	}
}

// A long conversation list does not fit into the row cache, so listing it must need few reads of the store. The list
// must also be complete when the first peers' rows alone exceed a scan's row limit.
func TestLongListNeedsFewReads(t *testing.T) {
	c := newListChat(t)
	bob := c.register("bob2")
	write := func(peer int, device uint32) {
		ask := bob.message("hi", 0)
		ask.GetSend().Origin = &nodepb.Origin{User: fmt.Sprint("u", 100+peer, "-1"), Device: device}
		c.start("bob2", ask)
	}
	const peers = 100
	for i := range peers {
		write(i, 1)
	}
	c.rest()
	bob.markRead("u150-1", 1)

	store := c.shards[2].store
	before := store.reads
	c.must(bob.request(&nodepb.Ask{Body: &nodepb.Ask_ListConversations{ListConversations: &nodepb.ListConversations{Receipts: true}}}))
	if reads := store.reads - before; reads > 20 {
		t.Errorf("%d reads for %d conversations", reads, peers)
	}

	for device := range uint32(4 * peers) {
		write(0, 2+device)
	}
	c.rest()
	// The conversations helper also checks the list against a second listing that requests the peers by name.
	if got := len(bob.conversations()); got != peers {
		t.Errorf("%d conversations, want %d", got, peers)
	}
}
