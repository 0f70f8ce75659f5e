package node

import (
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/overload"
	"github.com/rookery-im/rookery/transport/admission"
)

// More connections are accepted until they would delay the established ones.
func TestSpareCapacity(t *testing.T) {
	for _, c := range []struct {
		name        string
		utilization float64
		signal      overload.Signal
		want        bool
	}{
		{"busy, but nothing waits", 0.9, overload.Signal{Delay: 10 * time.Millisecond}, true},
		{"idle, with a distant majority", 0.2, overload.Signal{Delay: 150 * time.Millisecond}, true},
		{"busy, and sockets wait", 0.9, overload.Signal{Unread: busyDelay}, false},
		{"idle, but a leader refuses sends", 0.2, overload.Signal{Limit: overload.Frequent}, false},
	} {
		if got := hasSpareCapacity(c.utilization, c.signal); got != c.want {
			t.Errorf("%s: spare capacity is %v", c.name, got)
		}
	}
}

// The status names a full CPU at once, before any client has been refused.
func TestFullNodeIsAProblem(t *testing.T) {
	gate := new(admission.Gate)
	gate.SetVerdict(0, admission.Verdict{Load: 0.7, Full: true})
	if p := admissionProblem(gate); p == nil || p.Kind != "admission" || !strings.Contains(p.Cause, "CPU") || p.NotServing {
		t.Errorf("%+v", p)
	}
}
