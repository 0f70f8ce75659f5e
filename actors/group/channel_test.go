package group

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/group/channel"
	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/internal/domain/feature"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const testChannel = "g_1"

// channelHost runs one channel over rows in memory. Every account is 1.
type channelHost struct {
	actor.Rows // only Scan and Get are used

	t       *testing.T
	core    actor.Core
	ctx     actor.Context
	rows    map[string][]byte
	scanned int
	posts   byte
	asked   *nodepb.FollowChannel // the gateway's last request

	// While hold is set, output waits as it does for a commit.
	hold    bool
	pending []actor.Output
	out     []string
}

func (h *channelHost) Put(key, value []byte)    { h.rows[string(key)] = slices.Clone(value) }
func (h *channelHost) PutNew(key, value []byte) { h.Put(key, value) }
func (h *channelHost) Delete(key []byte)        { delete(h.rows, string(key)) }

func (h *channelHost) Get(kind byte, suffix []byte) ([]byte, bool, error) {
	h.scanned++
	value, ok := h.rows[string(mailbox.Space{}.Key(testChannel, mailbox.Kind(kind), suffix...))]
	return value, ok, nil
}

func (h *channelHost) Scan(kind byte, prefix, from []byte, fn func(suffix, value []byte) error) error {
	base := string(mailbox.Space{}.Key(testChannel, mailbox.Kind(kind)))
	var found []string
	for key := range h.rows {
		if suffix, ok := strings.CutPrefix(key, base); ok && strings.HasPrefix(suffix, string(prefix)) && suffix >= string(from) {
			found = append(found, suffix)
		}
	}
	slices.Sort(found)
	for _, suffix := range found {
		if h.scanned++; fn([]byte(suffix), h.rows[base+suffix]) != nil {
			break
		}
	}
	return nil
}

// newChannelHost returns a channel that alice owns.
func newChannelHost(t *testing.T, subscribers ...string) *channelHost {
	h := &channelHost{t: t, rows: map[string][]byte{}, ctx: actor.Context{Now: 1e12, Expiry: 1e12, Level: feature.Newest}}
	h.ctx.Rows = h
	h.load(nil)
	h.ask("alice", createChannel(subscribers...))
	h.out = nil
	return h
}

func createChannel(subscribers ...string) *nodepb.GroupRequest {
	create := &nodepb.CreateGroup{Channel: true, Settings: &storepb.GroupSettings{WhoMaySend: storepb.GroupSettings_ADMINS, WhoMayAdd: storepb.GroupSettings_ADMINS}}
	for _, user := range subscribers {
		create.Members = append(create.Members, &storepb.GroupMember{User: user, Account: 1})
	}
	return &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Create{Create: create}}
}

func numbered(n int) (users []string) {
	for i := range n {
		users = append(users, fmt.Sprintf("u%04d", i))
	}
	return users
}

func (h *channelHost) load(attachments []actor.Attachment) {
	set := Settings{TimeToLive: time.Hour, Members: 4, DeliveriesPerSecond: 100, ShardOf: func(string) uint32 { return 1 }}
	var err error
	if h.core, err = Kinds(set).Of(testChannel).Load(testChannel, h, attachments); err != nil {
		h.t.Fatal(err)
	}
}

func (h *channelHost) step(in actor.Input) {
	if err := h.core.Prepare(in, h); err != nil {
		h.t.Fatal(err)
	}
	if h.pending = append(h.pending, h.core.Step(h.ctx, in)); !h.hold {
		h.commit()
	}
}

func (h *channelHost) commit() {
	for _, out := range h.pending {
		for _, m := range out.Mutations {
			data, _ := proto.Marshal(m)
			read, err := mailbox.ReadMutation(data)
			if err != nil {
				h.t.Fatal(err)
			}
			mailbox.NewExpander(mailbox.Space{}).Expand(read, h)
		}
		for _, e := range out.Effects {
			h.out = append(h.out, h.perform(e))
		}
	}
	h.pending, h.hold = nil, false
}

func (h *channelHost) perform(e actor.Effect) string {
	switch e := e.(type) {
	case actor.ToConn:
		return h.receive(e.Msg)
	case actor.ReadRows:
		msg, err := e.Query.Run(h)
		if err != nil {
			h.t.Fatal(err)
		}
		return h.receive(msg)
	case actor.Enqueue:
		return "enqueue " + e.Queue.String()
	case actor.Relay:
		if e.Step.GetChannelChange() == nil {
			return "ask " + e.Step.GetTo()
		}
		return fmt.Sprint("tell ", e.Step.GetTo(), " ", e.Step.GetChannelChange().GetChange())
	}
	return fmt.Sprintf("%T", e)
}

// receive describes a message. Like a gateway, it ignores an update that does not start at its position.
func (h *channelHost) receive(msg proto.Message) string {
	if m, ok := msg.(*nodepb.ChannelUpdate); ok && (m.GetAfter() != h.asked.GetAfter() || m.GetRemovals() != h.asked.GetRemovals()) {
		return fmt.Sprintf("ignored: an update after order %d and %d removals", m.GetAfter(), m.GetRemovals())
	}
	return describe(msg)
}

func describe(msg proto.Message) string {
	orders := func(entries []*storepb.Entry) (list []uint64) {
		for _, e := range entries {
			list = append(list, e.GetSeq())
		}
		return list
	}
	if m, ok := msg.(interface{ GetFault() *nodepb.Fault }); ok && m.GetFault() != nil {
		return strings.TrimSpace(m.GetFault().GetCode() + " " + m.GetFault().GetReason())
	}
	switch m := msg.(type) {
	case *nodepb.Sent:
		return fmt.Sprint("sent ", m.GetOrder())
	case *nodepb.ChannelPage:
		return fmt.Sprintf("page %v to %d", orders(m.GetEntries()), m.GetUpTo())
	case *nodepb.ChannelUpdate:
		if m.GetRecheck() {
			return "recheck"
		}
		return fmt.Sprintf("update %v to %d without %v", orders(m.GetEntries()), m.GetUpTo(), m.GetRemoved())
	case *nodepb.Answer:
		if rest := m.GetAdmissions(); rest != nil {
			var refused []string
			for _, r := range rest.GetRefusals() {
				refused = append(refused, r.GetUser(), r.GetFault().GetCode())
			}
			return fmt.Sprintf("needs %v, refused %v", rest.GetNeedsAccount(), refused)
		}
		if list := m.GetGroupMembers(); list != nil {
			text := fmt.Sprint("end ", list.GetEnd())
			for _, member := range list.GetMembers() {
				text += fmt.Sprint(" ", member.GetUser(), "=", member.GetRole())
			}
			return text
		}
	}
	return "ok"
}

func (h *channelHost) expect(want ...string) {
	h.t.Helper()
	if !slices.Equal(h.out, want) {
		h.t.Errorf("got %q, want %q", h.out, want)
	}
	h.out = nil
}

func (h *channelHost) ask(user string, r *nodepb.GroupRequest) {
	r.Account = 1
	h.step(&nodepb.Ask{Asker: user, Body: &nodepb.Ask_Group{Group: r}})
}

func (h *channelHost) set(by, user string, role *storepb.GroupMember_Role) {
	h.ask(by, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_SetMember{SetMember: &nodepb.SetMember{User: user, Account: 1, Role: role}}})
}

func (h *channelHost) remove(by, user string) {
	h.ask(by, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_RemoveMember{RemoveMember: &nodepb.RemoveMember{User: user}}})
}

func (h *channelHost) list(by, after string) {
	h.ask(by, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_ListMembers{ListMembers: &nodepb.ListMembers{After: after, Limit: 2}}})
}

func (h *channelHost) post(user string, size int, ttl uint64) {
	h.posts++
	id := [16]byte{h.posts}
	h.step(&nodepb.Send{Origin: &nodepb.Origin{User: user, Device: 1}, Account: 1, Id: id[:], Payload: make([]byte, size), Ttl: ttl})
}

func (h *channelHost) read(user string, after uint64) {
	h.step(&nodepb.ReadChannel{Origin: &nodepb.Origin{User: user}, Account: 1, After: after})
}

func (h *channelHost) follow(after, removals uint64) {
	h.asked = &nodepb.FollowChannel{Conn: 9, After: after, Removals: removals}
	h.step(h.asked)
}

func (h *channelHost) deleteAccount(user string) {
	h.step(actor.Relayed{Step: &storepb.Step{Body: &storepb.Step_AccountDeleted{AccountDeleted: &storepb.AccountDeleted{User: user, Account: 1}}}})
}

// Joining and leaving take no order and concern no other member. A member reads what was
// posted since it last joined.
func TestChannelIsReadWhileAMember(t *testing.T) {
	h := newChannelHost(t)
	h.post("alice", 1, 0)
	h.set("alice", "bob", nil)
	h.post("alice", 1, 0)
	h.read("bob", 0)
	h.read("bob", 4)
	h.post("bob", 1, 0)
	h.expect("sent 2", "tell bob ADDED", "ok", "sent 3", "page [3] to 3", "invalid_argument", "permission_denied")
	h.step(&nodepb.ReadChannel{Origin: &nodepb.Origin{User: "bob"}, Account: 2})
	h.remove("bob", "bob")
	h.read("bob", 3)
	h.expect("permission_denied", "tell bob REMOVED", "ok", "permission_denied")
	h.post("alice", 1, 0)
	h.set("alice", "bob", nil)
	h.post("alice", 1, 1)
	h.post("alice", 1, 0)
	h.out, h.ctx.Expiry = nil, h.ctx.Now+1
	h.read("bob", 3)
	h.expect("page [6] to 6")
}

// A gateway must learn of a removal before it gets a later post.
func TestFollowersGetRemovalsInOrder(t *testing.T) {
	h := newChannelHost(t, "bob", "carol", "dave")
	h.follow(1, 0)
	h.follow(1, 0)
	h.load(h.core.Attachments())
	h.post("alice", 1, 0)
	h.expect("sent 2", "update [2] to 2 without []")

	for range 4 {
		h.post("alice", limits.Payload, 0)
	}
	h.remove("alice", "bob")
	h.remove("alice", "carol")
	h.post("alice", 1, 0)
	h.out = nil
	h.follow(2, 0)
	h.follow(5, 0)
	h.follow(6, 2)
	h.follow(7, 2)
	h.remove("dave", "dave")
	h.expect("update [3 4 5] to 5 without []", "update [6] to 6 without [bob carol]", "update [7] to 7 without []",
		"tell dave REMOVED", "update [] to 7 without [dave]", "ok")

	h.load(nil) // a new leader knows only how many were removed
	h.follow(7, 2)
	h.follow(6, 3)
	h.follow(7, 3)
	h.step(&nodepb.Unpark{Origin: &nodepb.Origin{Conn: 9}})
	h.post("alice", 1, 0)
	h.expect("recheck", "update [7] to 7 without []", "sent 8")
}

func TestSubscribersLearnNothingOfOthers(t *testing.T) {
	h := newChannelHost(t, "bob", "carol")
	h.list("bob", "")
	for _, user := range []string{"carol", "stranger"} {
		h.set("bob", user, nil)
		h.remove("bob", user)
	}
	h.expect(slices.Repeat([]string{"permission_denied"}, 5)...)
	h.list("alice", "")
	h.list("alice", "bob")
	h.expect("end false alice=OWNER bob=MEMBER", "end true carol=MEMBER")
}

func TestOnlyAnAdminInheritsAChannel(t *testing.T) {
	h := newChannelHost(t, "bob", "carol", "dave")
	h.remove("alice", "alice")
	h.set("alice", "dave", roleAdmin.Enum())
	h.set("alice", "carol", roleAdmin.Enum())
	h.expect("failed_precondition", "tell dave ROLE_CHANGED", "ok", "tell carol ROLE_CHANGED", "ok")
	h.load(nil)
	h.deleteAccount("alice")
	h.remove("carol", "carol")
	h.list("dave", "")
	h.expect("ask dave", "tell dave ROLE_CHANGED", "tell alice REMOVED", "tell carol REMOVED", "ok", "end true bob=MEMBER dave=OWNER")
	h.deleteAccount("dave")
	h.read("bob", 0)
	h.expect("enqueue webhook_erasure", "not_found")
}

func TestChannelCostDoesNotGrowWithMembers(t *testing.T) {
	cost := func(members int) (scanned int) {
		h := newChannelHost(t, numbered(members)...)
		h.post("alice", 1, 0)
		h.scanned, h.out = 0, nil
		h.load(nil)
		h.set("alice", "bob", nil)
		h.post("alice", 1, 0)
		h.remove("bob", "bob")
		h.expect("tell bob ADDED", "ok", "sent 3", "tell bob REMOVED", "ok")
		return h.scanned
	}
	if few, many := cost(3), cost(1000); few != many {
		t.Errorf("%d rows are read with 3 members, and %d with 1,000", few, many)
	}
}

// The store lacks a removal until it is committed.
func TestChannelKeepsUncommittedChanges(t *testing.T) {
	h := newChannelHost(t, numbered(channel.KeptWrites+1)...)
	h.hold = true
	for _, user := range numbered(channel.KeptWrites + 1) {
		h.remove("alice", user)
	}
	h.read("u0000", 0)
	h.commit()
	if got := h.out[len(h.out)-1]; got != "permission_denied" {
		t.Errorf("a removed member got %q", got)
	}
}

// A gateway that waits learns of a deletion at once, although the deletion may add an entry to the log.
func TestFollowersLearnOfADeletion(t *testing.T) {
	for name, end := range map[string]func(*channelHost){
		"deleted": func(h *channelHost) {
			h.ask("alice", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Delete{Delete: &nodepb.DeleteGroup{}}})
		},
		"owner's account deleted": func(h *channelHost) { h.deleteAccount("alice") },
	} {
		h := newChannelHost(t, "bob")
		h.follow(1, 0)
		if end(h); !slices.Contains(h.out, "recheck") {
			t.Errorf("%s: got %q, want a recheck", name, h.out)
		}
	}
}

// Deletion goes on after a change of leader, and includes a member whose row was not stored yet.
func TestDeletedChannelTellsEachMemberOnce(t *testing.T) {
	users := numbered(2 * limits.ChannelErase)
	h := newChannelHost(t, users...)
	h.follow(1, 0)
	h.hold = true
	h.set("alice", "bob", nil)
	h.ask("alice", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Delete{Delete: &nodepb.DeleteGroup{}}})
	h.step(actor.Tick{})
	h.commit()
	h.expect("tell bob ADDED", "ok", "enqueue webhook_erasure", "recheck", "ok")
	for i := 0; i < 10 && !h.core.Idle(); i++ {
		h.ctx.Now = max(h.ctx.Now, h.core.Deadline())
		if h.step(actor.Tick{}); i == 0 {
			h.load(nil)
		}
	}
	var want []string
	for _, user := range append([]string{"alice", "bob"}, users...) {
		want = append(want, "tell "+user+" DELETED")
	}
	h.expect(want...)

	// What a removal needs stays for a time to live.
	for i := 0; i < 100 && h.core.Deadline() != 0; i++ {
		h.ctx.Now = max(h.ctx.Now, h.core.Deadline())
		h.ctx.Expiry = h.ctx.Now
		h.step(actor.Tick{Expiry: h.ctx.Expiry})
	}
	if len(h.rows) != 5 { // the marker, the counters, the two ends of the log, and its row of expiry
		t.Errorf("rows left: %q", slices.Sorted(maps.Keys(h.rows)))
	}
}

func TestChannelLimits(t *testing.T) {
	h := newChannelHost(t, numbered(999)...) // 1,000 deliveries a second
	for range 4 {
		h.post("alice", 1, 0)
	}
	h.expect("sent 2", "sent 3", "sent 4", "rate_limited")

	h.ctx.OutboxFull = true
	h.remove("alice", "u0000")
	h.ctx.OutboxFull = false
	h.core.(*group).row.Admins = numbered(limits.ChannelAdmins)
	h.set("alice", "u0998", roleAdmin.Enum())
	full, _ := (&storepb.ChannelRow{Members: limits.ChannelMembers}).MarshalVTStrict()
	h.Put(mailbox.Space{}.Key(testChannel, core.ChannelRow), full)
	h.load(nil)
	h.set("alice", "bob", nil)
	h.expect("unavailable", "failed_precondition", "failed_precondition too_many_members")
}
