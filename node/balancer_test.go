package node

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/internal/testing/waittest"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// A load balancer that has not noticed a node's removal would send the disconnected clients back to that node. The test
// removes a gateway, which has no data to move, so only the wait for the balancer delays the removal.
func TestRemovalWaitsForTheBalancer(t *testing.T) {
	t.Parallel()
	defer http.DefaultClient.CloseIdleConnections()
	w := &testCluster{t: t}
	data := w.start(t.TempDir(), nil)
	gateway := w.start(t.TempDir(), func(c *Config) {
		c.Place.Roles, c.HelloTimeout, c.Loops = []string{control.RoleGateway}, time.Hour, 1
	})
	waittest.Until(t, "the gateway serves", func() bool { return gateway.servingClients() == nil })
	goAway := addClient(t, gateway, 1)

	_ = gateway.servingClients() // simulates a load balancer's health probe
	began := time.Now()
	if _, err := data.cluster.Call(t.Context(), &controlpb.Request{Body: &controlpb.Request_Leave{Leave: 2}}); err != nil {
		t.Fatal(err)
	}
	waittest.Until(t, "the gateway fails its probe", func() bool { return gateway.servingClients() != nil })
	if frame := <-goAway; !strings.Contains(frame, "goAway") || time.Since(began) < balancerNotice {
		t.Errorf("after %v, the client got %q", time.Since(began), frame)
	}
	w.until(data, "the gateway is still a member", ready(1))
	w.end(gateway, data)
}
