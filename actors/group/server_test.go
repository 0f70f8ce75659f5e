package group

import (
	"testing"

	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

func (h *channelHost) askAsServer(r *nodepb.GroupRequest) {
	h.step(&nodepb.Ask{Server: true, Body: &nodepb.Ask_Group{Group: r}})
}

// The server API outranks the owner, but must not delete a channel by removing its only admin.
func TestServerRemovesAChannelsOwner(t *testing.T) {
	h := newChannelHost(t, "bob")
	remove := &nodepb.GroupRequest{Body: &nodepb.GroupRequest_RemoveMember{RemoveMember: &nodepb.RemoveMember{User: "alice"}}}
	h.askAsServer(remove)
	h.ask("", remove)
	h.expect("failed_precondition", "permission_denied")
	h.askAsServer(&nodepb.GroupRequest{Body: &nodepb.GroupRequest_SetMember{SetMember: &nodepb.SetMember{User: "bob", Role: roleAdmin.Enum()}}})
	h.askAsServer(remove)
	h.out = nil
	h.list("bob", "")
	h.expect("end true bob=OWNER")
}

// An invitation of the server API has no author. It is valid, and a member's never displaces it.
func TestServerInvitationOutlastsAMembers(t *testing.T) {
	h := newChannelHost(t)
	invite := func(n int) *nodepb.GroupRequest {
		return &nodepb.GroupRequest{Body: &nodepb.GroupRequest_CreateInvite{CreateInvite: &nodepb.CreateInvite{Hash: []byte{byte(n)}, Expires: h.ctx.Now + 1 + uint64(n)}}}
	}
	for n := range limits.GroupInvites - 1 {
		h.askAsServer(invite(n))
	}
	h.out = nil
	h.ask("alice", invite(100))
	h.ask("alice", invite(101))
	for _, n := range []byte{100, 0} {
		h.ask("bob", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Join{Join: &nodepb.JoinGroup{Hash: []byte{n}, Reserved: true}}})
	}
	h.expect("ok", "ok", "permission_denied invite_required", "tell bob ADDED", "ok")
}
