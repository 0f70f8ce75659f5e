package group

import (
	"testing"

	"github.com/rookery-im/rookery/actors/group/core"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

func (h *channelHost) ban(by, user string) {
	h.ask(by, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_RemoveMember{RemoveMember: &nodepb.RemoveMember{User: user, Ban: true}}})
}

// A ban follows the roles of removal, outlasts hibernation, and only an admin ends it.
func TestBans(t *testing.T) {
	const denied, banned = "permission_denied", "permission_denied banned"
	h := newChannelHost(t, "bob", "carol", "dave")
	h.set("alice", "dave", roleAdmin.Enum())
	h.ask("alice", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Update{Update: &nodepb.UpdateGroup{WhoMayAdd: storepb.GroupSettings_EVERYONE.Enum()}}})
	h.ask("carol", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_CreateInvite{CreateInvite: &nodepb.CreateInvite{Hash: []byte{1}, Expires: h.ctx.Now + 1}}})
	h.out = nil
	h.ban("carol", "bob")
	h.ban("carol", "carol")
	h.ban("dave", "alice")
	h.ban("dave", "bob")
	h.expect(denied, "invalid_argument", denied, "tell bob REMOVED", "ok")

	h.load(nil)
	preview := &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Preview{Preview: &nodepb.PreviewInvite{Hash: []byte{1}}}}
	h.ask("carol", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_LiftBan{LiftBan: &nodepb.LiftBan{User: "bob"}}})
	h.ask("bob", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Join{Join: &nodepb.JoinGroup{Hash: []byte{1}, Reserved: true}}})
	h.ask("bob", preview)
	h.set("carol", "bob", nil)
	h.expect(denied, banned, banned, banned)

	h.set("dave", "bob", nil)
	h.remove("bob", "bob")
	h.load(nil)
	h.ask("bob", preview)
	h.expect("tell bob ADDED", "ok", "tell bob REMOVED", "ok", "ok")
}

// Bans are bounded, and go with their group.
func TestBanLimit(t *testing.T) {
	h := newChannelHost(t, "bob")
	for _, user := range numbered(limits.GroupBans) {
		h.ban("alice", user)
	}
	h.out = nil
	h.ban("alice", "u0000")
	h.ban("alice", "bob")
	h.expect("ok", "failed_precondition")
	h.askAsServer(&nodepb.GroupRequest{Body: &nodepb.GroupRequest_Delete{Delete: &nodepb.DeleteGroup{}}})
	if _, left, _ := h.Get(byte(core.BanRow), []byte("u0000")); left {
		t.Error("a ban outlasts the channel")
	}
}

// Adding several users follows the rules of adding one. A channel must have loaded the row of each.
func TestAddMembersToAChannel(t *testing.T) {
	h := newChannelHost(t, "bob", "carol")
	add := func(by string, account uint64, users ...string) {
		m := &nodepb.AddMembers{}
		for _, user := range users {
			m.Members = append(m.Members, &storepb.GroupMember{User: user, Account: account})
		}
		h.load(nil)
		h.ask(by, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_AddMembers{AddMembers: m}})
	}
	whoMayAdd := func(who storepb.GroupSettings_Who) {
		h.ask("alice", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Update{Update: &nodepb.UpdateGroup{WhoMayAdd: &who}}})
		h.out = nil
	}
	h.ban("alice", "eve")
	whoMayAdd(storepb.GroupSettings_ADMINS)
	add("bob", 0, "carol") // the answer must not tell that carol is a member
	h.expect("permission_denied")

	whoMayAdd(storepb.GroupSettings_EVERYONE)
	add("bob", 0, "carol", "dave", "eve")
	h.expect("needs [dave], refused [eve permission_denied]")
	add("bob", 2, "carol", "dave", "eve") // carol's name has a new owner
	h.expect("tell dave ADDED", "needs [], refused [carol unavailable eve permission_denied]")
	add("alice", 1, "eve")
	h.remove("eve", "eve")
	add("bob", 1, "eve")
	h.expect("tell eve ADDED", "needs [], refused []", "tell eve REMOVED", "ok", "tell eve ADDED", "needs [], refused []")
}
