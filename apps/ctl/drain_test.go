package ctl

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rookery-im/rookery/cluster/status"
)

// Kubernetes may stop a pod while another is down. The chart's hook must hold it back, but
// never a pod that is itself the broken one.
func TestDrainWhenSafe(t *testing.T) {
	down := func(nodes ...int) status.Cluster {
		s := threeNodes(100, 0)
		s.Self, s.Groups[0].Wanted = 2, []uint16{1, 2, 3}
		for i := range s.Members {
			up := !slices.Contains(nodes, i+1)
			s.Members[i].Answers, s.Groups[0].Replicas[i].Active = up, up
		}
		if !s.Members[0].Answers {
			s.Groups[0].Leader, s.Groups[0].Replicas = 0, nil
		}
		return s
	}
	single := status.Cluster{Self: 1, Groups: []status.RaftGroup{{Leader: 1, Replicas: []status.Replica{{Number: 1, Active: true}}}}}
	const never = 0
	for _, c := range []struct {
		name, wait  string
		statuses    []status.Cluster
		drainsAfter int64 // looks
	}{
		{"healthy", "1m", []status.Cluster{down()}, 1},
		{"the drain takes longer than the wait", "1ns", []status.Cluster{down()}, 1},
		{"another returns", "1m", []status.Cluster{down(1), down(3), down()}, 3},
		{"another stays down", "0s", []status.Cluster{down(3)}, never},
		{"it is the broken one", "1m", []status.Cluster{down(2)}, 1},
		{"the majority is gone", "1m", []status.Cluster{down(1, 3)}, 1},
		{"a single node", "1m", []status.Cluster{single}, 1},
		{"no status", "1m", nil, never},
	} {
		var looks, drainedAfter atomic.Int64
		node := &fake{Server: httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var answer any
			switch {
			case r.Method == http.MethodPost:
				drainedAfter.Store(looks.Load())
			case r.URL.Path == "/v1/drain":
			case c.statuses == nil:
				w.WriteHeader(http.StatusServiceUnavailable)
			default:
				answer = c.statuses[min(int(looks.Add(1)), len(c.statuses))-1]
			}
			_ = json.NewEncoder(w).Encode(answer)
		}))}
		_, err := node.call(t, "drain", "--when-safe", "--wait", c.wait)
		if node.Close(); drainedAfter.Load() != c.drainsAfter || (err != nil) != (c.drainsAfter == never) {
			t.Errorf("%s: drained after %d looks: %v", c.name, drainedAfter.Load(), err)
		}
	}
}

// A drain can take half an hour, so the operator sees that it moves. JSON stays one value.
func TestDrainShowsProgress(t *testing.T) {
	var looks atomic.Int64
	looked := make(chan struct{})
	node := &fake{Server: httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var left drainLeft
		if r.Method == http.MethodPost {
			<-looked
		} else if left.Sessions = 1000 - 100*int(looks.Add(1)); left.Sessions == 700 {
			close(looked)
		}
		_ = json.NewEncoder(w).Encode(left)
	}))}
	defer node.Close()

	out, err := node.call(t, "drain")
	if err != nil || !strings.HasPrefix(out, "900 sessions are left.\n800 sessions are left. At ") || !strings.Contains(out, "no sessions") {
		t.Errorf("got %q, %v", out, err)
	}
	if out, err := node.call(t, "drain", "--json"); err != nil || !json.Valid([]byte(out)) {
		t.Errorf("got %q, %v", out, err)
	}
	if got := drainProgress(24_000, 2000, 5*time.Second); got != "24000 sessions are left. At 400 per second, moving them will take 1m0s." {
		t.Error(got)
	}
}

// After SIGTERM, the operator can neither undrain the node nor needs to stop it.
func TestDrainOfStoppingNode(t *testing.T) {
	node := &fake{Server: httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte(`{"sessions":0,"leads":0,"stopping":true}`))
	}))}
	defer node.Close()

	if out, err := node.call(t, "drain"); err != nil || !strings.Contains(out, "will exit automatically") || strings.Contains(out, "undrain") {
		t.Errorf("got %q, %v", out, err)
	}
}

// The operator sees why a drain waits, and gets no all-clear if clients were shut out.
func TestDrainSaysWhyItWaits(t *testing.T) {
	var looks atomic.Int64
	looked := make(chan struct{})
	node := &fake{Server: httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		left := drainLeft{Sessions: 9, Waiting: "the others are full"}
		if r.Method == http.MethodPost {
			<-looked
			left = drainLeft{Warning: "9 clients were disconnected"}
		} else if looks.Add(1) == 2 {
			close(looked)
		}
		_ = json.NewEncoder(w).Encode(left)
	}))}
	defer node.Close()

	out, err := node.call(t, "drain")
	explains := strings.Contains(out, "waits, because the others are full.") && strings.Contains(out, "WARNING: 9 clients were disconnected.")
	if err != nil || !explains || strings.Contains(out, "You can stop it") {
		t.Errorf("got %q, %v", out, err)
	}
}
