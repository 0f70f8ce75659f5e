package ctl

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/cluster/status"
)

// threeNodes is a cluster that is OK, whose third replica lags behind the leader's last index.
func threeNodes(last, lag uint64) status.Cluster {
	s := members(1, 1, 1)
	for i := range s.Members {
		s.Members[i].Answers, s.Members[i].Roles = true, []string{"data", "gateway"}
	}
	s.FullyReplicated = true
	s.Groups = []status.RaftGroup{{Leader: 1, Last: last, Replicas: []status.Replica{{Number: 1}, {Number: 2}, {Number: 3, Lag: lag}}}}
	return s
}

// A rolling restart stops the next node as soon as the check passes.
func TestCheck(t *testing.T) {
	stopped := threeNodes(100, 0)
	stopped.Members[2].Answers = false
	handover := threeNodes(100, 0)
	handover.Groups[0].Leader = 0
	for _, c := range []struct {
		name, wait string
		statuses   []status.Cluster
		want       string
	}{
		{"idle", "0s", []status.Cluster{threeNodes(100, 0)}, ""},
		{"busy", "0s", []status.Cluster{threeNodes(100, 5), threeNodes(200, 5)}, ""},
		{"a leader hands over", "0s", []status.Cluster{handover, threeNodes(100, 0)}, ""},
		{"behind", "0s", []status.Cluster{threeNodes(900, 800), threeNodes(950, 700)}, "node 3 is still catching up"},
		{"just stopped", "0s", []status.Cluster{threeNodes(100, 0), stopped}, "unreachable"},
		{"returns", "1m", []status.Cluster{stopped, stopped, threeNodes(100, 50), threeNodes(100, 0)}, ""},
		{"never answers", "20ms", nil, "HTTP 503"},
	} {
		text, err := newFake(t, c.statuses...).call(t, "status", "--check", "--wait", c.wait)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) || strings.HasPrefix(text, "OK") != (err == nil) {
			t.Errorf("%s: %v\n%s", c.name, err, text)
		}
	}
	if _, err := newFake(t, stopped).call(t, "status", "--wait", "0s"); !errors.Is(err, errNotOK) {
		t.Errorf("--wait alone: %v", err)
	}
	for _, line := range []string{"drain --check", "status --metrics a:1", "status --check --metrics a", "drain --cancel", "node remove 3 --cancel --force"} {
		if _, err := newFake(t).call(t, strings.Fields(line)...); !errors.Is(err, ErrUsage) {
			t.Errorf("%s: %v", line, err)
		}
	}
}

// The chart's hook passes only a node that reports no missing replica and no problem.
func TestCheckMetrics(t *testing.T) {
	const short = "rookery_cluster_groups_under_replicated "
	for metrics, ok := range map[string]bool{
		short + "0\n": false, short + "0\nrookery_cluster_node_problems 0\n": true,
		short + "3\nrookery_cluster_node_problems 0\n": false, short + "0\nrookery_cluster_node_problems 1\n": false, "": false,
	} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, metrics) }))
		check := func() error {
			c := &call{out: &bytes.Buffer{}, lookup: func(context.Context, string) ([]string, error) { return []string{"127.0.0.1"}, nil }}
			return run(t.Context(), c, []string{"status", "--check", "--metrics", node.Listener.Addr().String()})
		}
		if err := check(); (err == nil) != ok {
			t.Errorf("%q: %v", metrics, err)
		}
		node.Close()
		if err := check(); !errors.Is(err, errNoAnswer) {
			t.Errorf("without a node: %v", err)
		}
	}
}

func TestRemoveAsksAtATerminal(t *testing.T) {
	for _, c := range []struct {
		args, typed    string
		asked, removed bool
	}{{"3", "y\n", true, true}, {"3", "\n", true, false}, {"c", "", true, false}, {"3 --yes", "", false, true}} {
		f := newFake(t, threeNodes(1, 0), members(1, 1))
		var out, prompt bytes.Buffer
		err := run(t.Context(), &call{out: &out, prompt: &prompt, terminal: strings.NewReader(c.typed), pause: time.Millisecond},
			strings.Fields("--admin "+f.Listener.Addr().String()+" node remove "+c.args))
		if strings.Contains(prompt.String(), "two replicas") != c.asked || (len(f.asked) == 1) != c.removed || (err == nil) != c.removed {
			t.Errorf("%+v: %v, %q, %v", c, err, &prompt, f.asked)
		}
	}
}

// Argo CD runs the chart's hook before the first installation. A resolver that fails proves nothing.
func TestCheckMetricsBeforeInstallation(t *testing.T) {
	for _, c := range []struct {
		flag         string
		notFound, ok bool
	}{{"--allow-absent", true, true}, {"--allow-absent", false, false}, {"--check", true, false}} {
		lookup := func(context.Context, string) ([]string, error) { return nil, &net.DNSError{IsNotFound: c.notFound} }
		args := []string{"status", "--check", "--metrics", "peers:9091", c.flag}
		if err := run(t.Context(), &call{out: &bytes.Buffer{}, lookup: lookup}, args); (err == nil) != c.ok {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
