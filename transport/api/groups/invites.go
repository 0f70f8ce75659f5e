package groups

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// createGroupInvite: POST /v1/groups/{group}/invites.
func createGroupInvite(g *groupCall) (rest.Reply, *nodepb.Fault) {
	var ttl *string
	if f := g.Read(rest.Fields{"ttl": &ttl}); f != nil {
		return rest.Reply{}, f
	}
	life := limits.GroupInviteLife
	if ttl != nil {
		var ok bool
		if life, ok = rest.Duration(*ttl); !ok || life == 0 || life > limits.GroupInviteLifeMax {
			return rest.Reply{}, rest.Invalid("ttl", fmt.Sprintf("must be a duration, such as 3600s, above 0 and of at most %.0fh", limits.GroupInviteLifeMax.Hours()))
		}
	}
	code, expires := strings.ToLower(rand.Text()), uint64(g.Now().Add(life).UnixMilli())
	if _, f := confirmGroup(g, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_CreateInvite{
		CreateInvite: &nodepb.CreateInvite{Hash: hashCode(code), Expires: expires},
	}}); f != nil {
		return rest.Reply{}, f
	}
	return rest.Object(http.StatusCreated, struct {
		Code      string    `json:"code"`
		ExpiresAt time.Time `json:"expiresAt"`
	}{code, rest.FromMillis(expires)})
}

// hashCode returns all that a group's actor learns of an invitation code. A code has
// 128 random bits, so the hash needs no salt. People retype and paste codes, so case and
// surrounding white space are ignored.
func hashCode(code string) []byte {
	sum := sha256.Sum256([]byte(strings.ToLower(strings.TrimSpace(code))))
	return sum[:]
}

// revokeGroupInvite: DELETE /v1/groups/{group}/invites/{code}.
func revokeGroupInvite(g *groupCall) (rest.Reply, *nodepb.Fault) {
	return confirmGroup(g, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_RevokeInvite{
		RevokeInvite: &nodepb.RevokeInvite{Hash: hashCode(g.R.PathValue("code"))},
	}})
}

// joinGroup: POST /v1/groups/{group}/join.
func joinGroup(g *groupCall) (rest.Reply, *nodepb.Fault) {
	var code string
	if f := readWithCaller(g.Call, "user", rest.Fields{"code": &code}, g.Read); f != nil {
		return rest.Reply{}, f
	}
	if code == "" {
		return rest.Reply{}, rest.Invalid("code", "must be given")
	}
	return admit(g, g.Caller.User, func(account uint64) *nodepb.GroupRequest {
		return &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Join{Join: &nodepb.JoinGroup{Hash: hashCode(code), Reserved: account != 0}}}
	})
}
