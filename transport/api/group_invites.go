package api

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// createGroupInvite: POST /v1/groups/{group}/invites.
func createGroupInvite(g *groupCall) (reply, *nodepb.Fault) {
	var ttl *string
	if f := g.read(fields{"ttl": &ttl}); f != nil {
		return reply{}, f
	}
	life := limits.GroupInviteLife
	if ttl != nil {
		var ok bool
		if life, ok = duration(*ttl); !ok || life == 0 || life > limits.GroupInviteLifeMax {
			return reply{}, invalid("ttl", fmt.Sprintf("must be a duration, such as 3600s, above 0 and of at most %.0fh", limits.GroupInviteLifeMax.Hours()))
		}
	}
	code, expires := strings.ToLower(rand.Text()), uint64(g.Now().Add(life).UnixMilli())
	if _, f := confirmGroup(g, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_CreateInvite{
		CreateInvite: &nodepb.CreateInvite{Hash: hashCode(code), Expires: expires},
	}}); f != nil {
		return reply{}, f
	}
	return object(http.StatusCreated, struct {
		Code      string    `json:"code"`
		ExpiresAt time.Time `json:"expiresAt"`
	}{code, fromMillis(expires)})
}

// hashCode returns all that a group's actor learns of an invitation code. A code has
// 128 random bits, so the hash needs no salt. People retype and paste codes, so case and
// surrounding white space are ignored.
func hashCode(code string) []byte {
	sum := sha256.Sum256([]byte(strings.ToLower(strings.TrimSpace(code))))
	return sum[:]
}

// revokeGroupInvite: DELETE /v1/groups/{group}/invites/{code}.
func revokeGroupInvite(g *groupCall) (reply, *nodepb.Fault) {
	return confirmGroup(g, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_RevokeInvite{
		RevokeInvite: &nodepb.RevokeInvite{Hash: hashCode(g.r.PathValue("code"))},
	}})
}

// joinGroup: POST /v1/groups/{group}/join.
func joinGroup(g *groupCall) (reply, *nodepb.Fault) {
	var code string
	if f := readWithCaller(g.call, "user", fields{"code": &code}, g.read); f != nil {
		return reply{}, f
	}
	if code == "" {
		return reply{}, invalid("code", "must be given")
	}
	return admit(g, g.caller.user, func(account uint64) *nodepb.GroupRequest {
		return &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Join{Join: &nodepb.JoinGroup{Hash: hashCode(code), Reserved: account != 0}}}
	})
}
