// Package pushtoken is the actor kind that decides which devices keep a push token. A token stands for
// an app's installation, which outlives devices and can pass to another account.
package pushtoken

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/actors/user/table"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/invariant"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// claimsRow is the only row of a push token: a PushTokenRow. It goes with the last claim.
const claimsRow mailbox.Kind = 'T'

// pushToken is the actor of one token.
type pushToken struct {
	id     string
	claims []*storepb.PushClaim // newest first
}

// ID returns the id of the actor of a target's token. It does not reveal the token.
func ID(t *storepb.PushTarget) string {
	token := fmt.Appendf(nil, "%s %s %s",
		t.GetWebPush().GetEndpoint(), strings.ToLower(t.GetApns().GetToken()), t.GetFcm().GetToken())
	return fmt.Sprintf("%s%.20x", ident.PushTokenPrefix, sha256.Sum256(token))
}

// NeedsClaims reports whether an account has push targets from before claims existed.
func NeedsClaims(a *storepb.AccountRow) bool { return a.GetHasPush() && !a.GetPushClaimed() }

// Kind returns the actor kind of push tokens.
func Kind() actor.Kind {
	return actor.Kind{Name: "push token", Prefix: ident.PushTokenPrefix, Load: load}
}

func load(id string, rows actor.Rows, _ []actor.Attachment) (actor.Core, error) {
	row, err := table.ReadStored[storepb.PushTokenRow](rows, claimsRow, nil)
	return &pushToken{id: id, claims: row.GetClaims()}, err
}

func (*pushToken) Prepare(actor.Input, actor.Rows) error { return nil }
func (*pushToken) Deadline() uint64                      { return 0 }
func (*pushToken) Idle() bool                            { return true }
func (t *pushToken) Empty() bool                         { return len(t.claims) == 0 }
func (*pushToken) Attachments() []actor.Attachment       { return nil }

func (t *pushToken) Step(_ actor.Context, in actor.Input) actor.Output {
	relayed, _ := in.(actor.Relayed)
	m := relayed.Step.GetPushClaim()
	if m == nil {
		return actor.Output{}
	}

	var out actor.Output
	t.claims = slices.DeleteFunc(t.claims, func(c *storepb.PushClaim) bool {
		return c.GetUser() == m.GetUser() && c.GetDevice() == m.GetDevice()
	})
	if !m.IsRelease() {
		t.insert(m)
	}

	// The request is answered by a device that loses the token, so that it has lost it by then.
	request := m.GetRequest()
	for _, lost := range t.settle() {
		out.Effects = append(out.Effects, actor.Relay{Step: storepb.NewPushLoss(lost, request)})
		request = 0
	}
	if request != 0 {
		done := &nodepb.Answer{Request: request, Body: &nodepb.Answer_Done{Done: &nodepb.Done{}}}
		out.Effects = append(out.Effects, actor.ToConn{Msg: done})
	}

	var row proto.Message
	if len(t.claims) > 0 {
		row = &storepb.PushTokenRow{Claims: t.claims}
	}
	write, err := mailbox.RowOf(t.id, claimsRow, nil, row)
	invariant.Check(err == nil, "user: %v", err)
	write.User = t.id
	out.Mutations = append(out.Mutations, write)
	return out
}

func (t *pushToken) insert(m *storepb.PushClaim) {
	i := 0
	for !m.GetFresh() && i < len(t.claims) && t.claims[i].GetTime() > m.GetTime() {
		i++
	}
	claim := &storepb.PushClaim{User: m.GetUser(), Device: m.GetDevice(), Time: m.GetTime(), Shared: m.GetShared()}
	t.claims = slices.Insert(t.claims, i, claim)
}

// settle removes and returns the claims behind the newest one that is not shared.
func (t *pushToken) settle() []*storepb.PushClaim {
	keep := min(len(t.claims), limits.PushTokenUsers)
	if i := slices.IndexFunc(t.claims[:keep], func(c *storepb.PushClaim) bool { return !c.GetShared() }); i >= 0 {
		keep = i + 1
	}
	lost := t.claims[keep:]
	t.claims = slices.Clip(t.claims[:keep])
	return lost
}
