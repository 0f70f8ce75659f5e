package rules

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/review"
)

// The hook does not see what looks like a key, so the rule Encrypt must refuse all of that.
func TestEncryptRefusesWhatTheHookSkips(t *testing.T) {
	k := New(nil, func() Config { return Config{Cannot: []string{string(Encrypt)}} }, nil, prometheus.NewRegistry())
	for _, to := range []string{"ann", "bob", "g_team"} {
		for _, payload := range []string{"", "text", "\xE2\xEE\x04", "\xE2\xEE\x05", "\xE2\xEE\x06", "\xE2\xEE\x83text", "\xE2\xEE\x85"} {
			for _, each := range [][]*nodepb.TargetPayload{nil, {{Payload: []byte("\xE2\xEEtext")}}} {
				m := &nodepb.Send{To: to, Kind: uint32(clientpb.Kind_CONTROL), Push: uint32(clientpb.Send_NONE), Payload: []byte(payload), Payloads: each}
				p := Pair{User: "ann", Peer: to}
				refused := k.AppliesToSend(m, p) && k.Check(t.Context(), k.OfSend(m), p).Refusal != nil
				if review.Exempt(p.User, m) && !refused {
					t.Errorf("nothing checks %v", m)
				}
			}
		}
	}
}
