package target

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"
)

// Just after a node has died, the others may not be ready. The users are still deleted through one of those.
func TestDeleteAvoidsDeadNodes(t *testing.T) {
	var drops atomic.Int32
	live := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		drops.Add(1)
	}))
	defer live.Close()
	dead := func() *Node { return &Node{Admin: NewAdmin(t.TempDir() + "/dead.sock")} }
	n := dead()
	n.Others = []*Node{{Admin: NewAdmin(live.Listener.Addr().String())}, dead()}

	if err := n.DeleteUsers(t.Context(), &Made{Users: []string{"a", "b"}}); err != nil || drops.Load() != 1 {
		t.Errorf("the live node got %d requests: %v", drops.Load(), err)
	}
}

// A server refuses a body over 8 MiB. All users of a large run are still deleted.
func TestDeleteFitsIntoTheServersLimit(t *testing.T) {
	var deleted atomic.Int64
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var in struct{ Users []string }
		if r.Method == http.MethodPost && json.NewDecoder(http.MaxBytesReader(w, r.Body, 8<<20)).Decode(&in) != nil {
			w.WriteHeader(http.StatusRequestEntityTooLarge)
		}
		deleted.Add(int64(len(in.Users)))
	}))
	defer s.Close()

	const users, longestName = 500_000, "bench-0123abcd-a4999999-59"
	n := &Node{Admin: NewAdmin(s.Listener.Addr().String())}
	if err := n.DeleteUsers(t.Context(), &Made{Users: slices.Repeat([]string{longestName}, users)}); err != nil || deleted.Load() != users {
		t.Errorf("%d users were deleted: %v", deleted.Load(), err)
	}
}
