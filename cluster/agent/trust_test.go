package agent

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/upgrade"
	"github.com/rookery-im/rookery/internal/domain/feature"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// A gateway must not speak for the meta group: it could give itself replicas, or vouch for a token.
func TestGatewayCannotSpeakForTheMetaGroup(t *testing.T) {
	if fromGateway(&controlpb.Message{Body: &controlpb.Message_View{View: &controlpb.View{}}}) ||
		fromGateway(&controlpb.Message{Body: &controlpb.Message_Change{Change: &controlpb.ViewChange{}}}) ||
		fromGateway(&controlpb.Message{Body: &controlpb.Message_Pulse{Pulse: &controlpb.Heartbeat{}}}) {
		t.Error("its view or heartbeat is handled")
	}
	r := &controlpb.Response{View: &controlpb.View{}, Change: &controlpb.ViewChange{}, Record: []byte("valid"), Report: &controlpb.Report{}}
	if !fromGateway(&controlpb.Message{Body: &controlpb.Message_Answer{Answer: r}}) || r.GetView() != nil || r.GetChange() != nil || r.GetRecord() != nil || r.GetReport() == nil {
		t.Errorf("its response became %v", r)
	}
}

type upgradedDir struct{ Dir }

func (upgradedDir) Level() feature.Level            { return feature.Newest }
func (upgradedDir) RecordLevel(feature.Level) error { return nil }

// A revoked node's open links end after the grace although it goes on gossiping, and it gets no new ones.
func TestRevokedNodesAreNoPeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		levels := upgrade.New(upgrade.Config{Dir: upgradedDir{}, Log: slog.New(slog.DiscardHandler)})
		n := &network{
			tls: &TLS{Cluster: "x"}, peers: map[string]string{"linked": "there"}, graceUntil: map[string]time.Time{},
			level: levels.Active, views: &viewStore{},
		}
		v := &control.View{Level: feature.Newest, Revoked: []string{"linked", "returning"}}
		if err := levels.Observe(v); err != nil {
			t.Fatal(err)
		}
		n.views.current.Store(v)
		expect := func(peers int) {
			t.Helper()
			next := map[string]string{"member": "here", "linked": "there", "returning": "there"}
			if n.dropRevoked(next); len(next) != peers || next["member"] == "" {
				t.Errorf("peers: %v", next)
			}
			n.peers = next
		}
		expect(2)
		<-time.After(2 * revokeGrace)
		if !n.peersChanged.Load() {
			t.Error("the end of the grace does not update the links")
		}
		expect(1)
	})
}
