package ctl

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/cluster/status"
)

// fake is a node that responds with each status in turn, and then repeats the last.
type fake struct {
	*httptest.Server
	statuses []status.Cluster
	asked    []string
	removal  int // its status code
}

func newFake(t *testing.T, statuses ...status.Cluster) *fake {
	f := &fake{statuses: statuses, removal: http.StatusAccepted}
	f.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete {
			f.asked = append(f.asked, r.URL.String())
			w.WriteHeader(f.removal)
			_, _ = w.Write([]byte(`{"number":3,"node":"c","error":"no"}`))
			return
		}
		if len(f.statuses) == 0 {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		s := f.statuses[0]
		s.OK = s.Healthy()
		if err := json.NewEncoder(w).Encode(s); err != nil {
			t.Error(err)
		}
		f.statuses = f.statuses[min(1, len(f.statuses)-1):]
	}))
	t.Cleanup(f.Close)
	return f
}

func (f *fake) call(t *testing.T, args ...string) (string, error) {
	t.Helper()
	var out bytes.Buffer
	err := run(t.Context(), &call{out: &out, pause: time.Millisecond}, append([]string{"--admin", f.Listener.Addr().String()}, args...))
	return out.String(), err
}

func members(groups ...int) (s status.Cluster) {
	for i, n := range groups {
		s.Members = append(s.Members, status.Member{Number: uint16(i + 1), Node: string(rune('a' + i)), Groups: n})
	}
	return s
}

// A removal shows its progress and returns when the node is no longer a member.
func TestRemove(t *testing.T) {
	f := newFake(t, members(5, 5, 5), members(5, 5, 2), members(5, 5, 2), members(5, 5))
	text, err := f.call(t, "node", "remove", "3")
	if err != nil || strings.Count(text, "2 Raft groups are left") != 1 || !strings.Contains(text, "node 3 was removed") {
		t.Errorf("%q, %v", text, err)
	}
	f = newFake(t, members(5, 5))
	if _, err := f.call(t, "node", "remove", "c", "--force"); err != nil || f.asked[0] != "/v1/nodes/c?force=true" {
		t.Errorf("asked %v, %v", f.asked, err)
	}
}

func TestRemoveThatDoesNotEnd(t *testing.T) {
	f := newFake(t, members(5, 5, 5))
	if _, err := f.call(t, "node", "remove", "3", "--wait", "20ms"); err == nil || !strings.Contains(err.Error(), "still leaving") {
		t.Errorf("got %v", err)
	}
	f = newFake(t)
	if _, err := f.call(t, "node", "remove", "3"); err == nil || !strings.Contains(err.Error(), "not known") {
		t.Errorf("got %v", err)
	}
	f.removal = http.StatusConflict
	if _, err := f.call(t, "node", "remove", "3"); err == nil || !strings.Contains(err.Error(), "no (HTTP 409") {
		t.Errorf("got %v", err)
	}
}

func TestCallsThatAreWrong(t *testing.T) {
	f := newFake(t, members(1))
	for _, args := range [][]string{nil, {"node"}, {"node", "remove"}, {"upgrade"}, {"status", "now"}, {"status", "--jason"}} {
		if _, err := f.call(t, args...); !errors.Is(err, ErrUsage) {
			t.Errorf("%v: %v", args, err)
		}
	}
	if text, err := f.call(t, "--help"); err != nil || text != Usage {
		t.Errorf("%q, %v", text, err)
	}
}
