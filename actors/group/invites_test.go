package group

import (
	"testing"
	"time"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// An invitation admits users until the last millisecond before it expires, even after the group
// is reloaded. After that it admits nobody.
func TestInvitationExpires(t *testing.T) {
	h := newChannelHost(t)
	hash, expires := []byte{1}, h.ctx.Now+uint64(time.Hour.Milliseconds())
	join := func(user string) {
		h.ask(user, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Join{Join: &nodepb.JoinGroup{Hash: hash, Reserved: true}}})
	}
	h.ask("alice", &nodepb.GroupRequest{Body: &nodepb.GroupRequest_CreateInvite{CreateInvite: &nodepb.CreateInvite{Hash: hash, Expires: expires}}})
	h.expect("ok")

	h.ctx.Now = expires - 1
	h.load(nil)
	join("bob")
	h.expect("tell bob ADDED", "ok")

	h.ctx.Now = expires
	join("carol")
	h.expect("permission_denied invite_required")
}
