package rules

import (
	"context"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/moderation/review"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// The hook does not see what looks like a key, so the rule Encrypt must refuse all of that.
func TestEncryptRefusesWhatTheHookSkips(t *testing.T) {
	k := New(nil, func() Config { return Config{Cannot: []string{string(Encrypt)}} }, prometheus.NewRegistry())
	for _, to := range []string{"ann", "bob", "g_team"} {
		for _, payload := range []string{"", "text", "\xE2\xEE\x04", "\xE2\xEE\x05", "\xE2\xEE\x06", "\xE2\xEE\x83text", "\xE2\xEE\x85"} {
			for _, each := range [][]*nodepb.TargetPayload{nil, {{Payload: []byte("\xE2\xEEtext")}}} {
				m := &nodepb.Send{To: to, Kind: uint32(clientpb.Kind_CONTROL), Push: uint32(clientpb.Send_NONE), Payload: []byte(payload), Payloads: each}
				p := Pair{User: "ann", Peer: to}
				refused := k.AppliesToSend(m, p) && k.Check(t.Context(), k.OfSend(m), p).Refusal != nil
				if review.MayBeKey(p.User, m) && !refused {
					t.Errorf("nothing checks %v", m)
				}
			}
		}
	}
}

// strangers answers for two users who share only these encrypted groups.
type strangers struct{ groups []string }

func (s strangers) Ask(_ context.Context, ask *nodepb.Ask) (*nodepb.Answer, error) {
	if ask.GetGroup() != nil {
		return &nodepb.Answer{Body: &nodepb.Answer_Group{Group: &nodepb.GroupView{Encrypted: true}}}, nil
	}
	return &nodepb.Answer{Body: &nodepb.Answer_Relation{Relation: &nodepb.Relation{Account: 1, Groups: s.groups}}}, nil
}

// What passes only as a key is marked, and what is known to be a user's own does not pass as one.
func TestKeysBetweenStrangersAreMarked(t *testing.T) {
	closed, limited, team := Config{Cannot: []string{string(StartChats)}}, Config{Strangers: 1}, []string{"g_team"}
	for _, c := range []struct {
		config        Config
		groups        []string
		payload, want string
	}{
		{closed, team, "\xE2\xEE\x04", "*key"},
		{limited, nil, "\xE2\xEE\x04", "*key"},
		{limited, team, "\xE2\xEE\x05", ""},
		{closed, team, "\xE2\xEE\x05", "start_chats"},
		{closed, team, "\ufeff" + `{"timer":{}}`, "start_chats"},
		{closed, team, "\ufeff" + `{"\u0074imer":{}}`, "start_chats"},
	} {
		k := New(strangers{c.groups}, func() Config { return c.config }, prometheus.NewRegistry())
		m := &nodepb.Send{To: "bob", Kind: uint32(clientpb.Kind_CONTROL), Push: uint32(clientpb.Send_NONE)}
		m.Payload, m.Payloads = []byte(c.payload), []*nodepb.TargetPayload{{Payload: []byte("\xE2\xEE\x02")}}
		refusal := k.Check(t.Context(), k.OfSend(m), Pair{User: "ann", Peer: "bob"}).ForSend(m)
		if got := refusal.GetReason() + strings.Join(m.GetMentions(), " "); got != c.want || review.MayBeKey("ann", m) != (got == "*key") {
			t.Errorf("%+v, %q: got %q, want %q", c.config, c.payload, got, c.want)
		}
	}
}
