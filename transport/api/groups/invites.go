package groups

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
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
		ID        string    `json:"id"`
		Code      string    `json:"code"`
		ExpiresAt time.Time `json:"expiresAt"`
	}{hex.EncodeToString(hashCode(code)), code, rest.FromMillis(expires)})
}

// hashCode hashes an invitation code; a group's actor sees only the hash. A code has 128 random bits, so the hash needs
// no salt. People retype and paste codes, so case and surrounding white space are ignored. An invitation token has the
// form "code/secret". The secret is ignored, so that a whole token can be passed as the code.
func hashCode(code string) []byte {
	code, _, _ = strings.Cut(code, "/")
	sum := sha256.Sum256([]byte(strings.ToLower(strings.TrimSpace(code))))
	return sum[:]
}

// revokeGroupInvite: DELETE /v1/groups/{group}/invites/{code}. It also takes an id.
func revokeGroupInvite(g *groupCall) (rest.Reply, *nodepb.Fault) {
	hash, err := hex.DecodeString(g.R.PathValue("code"))
	if err != nil || len(hash) != sha256.Size {
		hash = hashCode(g.R.PathValue("code"))
	}
	return confirmGroup(g, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_RevokeInvite{
		RevokeInvite: &nodepb.RevokeInvite{Hash: hash},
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

// listInvites: GET /v1/groups/{group}/invites. An id is the hash of the code, so nobody can join with it.
func listInvites(g *groupCall) (rest.Reply, *nodepb.Fault) {
	answer, f := askGroup(g, rest.Reads, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_ListInvites{ListInvites: &nodepb.ListInvites{}}})
	if f != nil {
		return rest.Reply{}, f
	}
	invites := []map[string]any{}
	for _, i := range answer.GetInvites().GetInvites() {
		invites = append(invites, map[string]any{"id": hex.EncodeToString(i.GetHash()), "by": i.GetBy(), "expiresAt": rest.FromMillis(i.GetExpires())})
	}
	return rest.Object(http.StatusOK, map[string]any{"invites": invites})
}

// previewInvite: POST /v1/groups/{group}/preview. The code is in the body, to keep it out of logs.
func previewInvite(g *groupCall) (rest.Reply, *nodepb.Fault) {
	var code string
	if f := g.Read(rest.Fields{"code": &code}); f != nil {
		return rest.Reply{}, f
	}
	if code == "" {
		return rest.Reply{}, rest.Invalid("code", "must be given")
	}
	answer, f := askGroup(g, rest.Reads, &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Preview{Preview: &nodepb.PreviewInvite{Hash: hashCode(code)}}})
	if f != nil {
		return rest.Reply{}, f
	}
	p, kind := answer.GetPreview(), typeGroup
	if p.GetChannel() {
		kind = typeChannel
	}
	return rest.Object(http.StatusOK, map[string]any{
		"group": g.group, "type": kind, "name": p.GetName(), "description": p.GetDescription(), "icon": p.GetIcon(),
		"memberCount": p.GetMemberCount(), "by": p.GetBy(), "member": p.GetMember(),
	})
}
