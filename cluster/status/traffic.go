package status

import (
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// Traffic is what one node has served since it started.
type Traffic struct {
	StartedAt     time.Time `json:"startedAt"`
	UptimeSeconds float64   `json:"uptimeSeconds"`
	// Sessions are those that are open now.
	Sessions uint64 `json:"sessions"`
	// Sent and Errors include REST. Delivered counts what was written to sessions.
	Sent      uint64 `json:"sent"`
	Delivered uint64 `json:"delivered"`
	Errors    uint64 `json:"errors"`
	// Requests are REST calls.
	Requests uint64 `json:"requests"`
	// LatencyCounts[i] WebSocket sends took at most LatencyBounds[i] seconds. One more count holds all of them.
	LatencyBounds []float64 `json:"latencyBounds"`
	LatencyCounts []uint64  `json:"latencyCounts"`
}

func trafficOf(t *controlpb.Traffic) *Traffic {
	if t == nil {
		return nil
	}
	return &Traffic{
		StartedAt: time.UnixMilli(int64(t.GetStarted())).UTC(), UptimeSeconds: float64(t.GetUptime()) / 1000,
		Sessions: t.GetSessions(), Sent: t.GetSent(), Delivered: t.GetDelivered(), Errors: t.GetErrors(), Requests: t.GetRequests(),
		LatencyBounds: t.GetLatencyBounds(), LatencyCounts: t.GetLatencyCounts(),
	}
}

// Meter reads a node's traffic from its metrics. It has a registry of its own, because the
// loop calls it: gathering all of the node's metrics is slow, and waits for the loop.
type Meter struct {
	started time.Time
	metrics *prometheus.Registry
}

// NewMeter returns a Meter for a node that starts now.
func NewMeter() *Meter { return &Meter{time.Now(), prometheus.NewRegistry()} }

// Watch adds metrics, which Report recognises by name.
func (m *Meter) Watch(metrics ...prometheus.Collector) { m.metrics.MustRegister(metrics...) }

// Report returns the traffic so far. A nil Meter returns nil.
func (m *Meter) Report() *controlpb.Traffic {
	if m == nil {
		return nil
	}
	families, err := m.metrics.Gather()
	if err != nil {
		return nil // /metrics reports the same error
	}
	t := &controlpb.Traffic{Started: uint64(m.started.UnixMilli()), Uptime: uint64(time.Since(m.started).Milliseconds())}
	for _, family := range families {
		for _, series := range family.GetMetric() {
			n := uint64(series.GetCounter().GetValue())
			switch family.GetName() {
			case "rookery_sessions":
				t.Sessions = uint64(series.GetGauge().GetValue())
			case "rookery_sents_total":
				t.Sent += n
			case "rookery_delivers_total", "rookery_channel_posts_total":
				t.Delivered += n
			case "rookery_faults_total", "rookery_sends_overdue_total":
				t.Errors += n
			case "rookery_api_requests_total":
				labels := map[string]string{}
				for _, l := range series.GetLabel() {
					labels[l.GetName()] = l.GetValue()
				}
				addRequests(t, labels["route"], labels["code"], n)
			case "rookery_send_to_sent_seconds":
				for _, b := range series.GetHistogram().GetBucket() {
					t.LatencyBounds = append(t.LatencyBounds, b.GetUpperBound())
					t.LatencyCounts = append(t.LatencyCounts, b.GetCumulativeCount())
				}
				t.LatencyCounts = append(t.LatencyCounts, series.GetHistogram().GetSampleCount())
			}
		}
	}
	return t
}

func addRequests(t *controlpb.Traffic, route, code string, n uint64) {
	if !strings.Contains(route, " /v1/") { // a probe, or an unknown path
		return
	}
	t.Requests += n
	switch {
	case code != "ok":
		t.Errors += n
	case route == "POST /v1/messages", route == "POST /v1/server/messages":
		t.Sent += n
	}
}
