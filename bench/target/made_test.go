package target

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/rookery-im/rookery/internal/limits"
)

// Just after a node has died, the others may not be ready. The users are still deleted through one of those.
func TestDeleteAvoidsDeadNodes(t *testing.T) {
	var deleted atomic.Int32
	live := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.Method {
		case http.MethodPost: // as release 0.6, which needs a call for each user
			w.WriteHeader(http.StatusNotFound)
		case http.MethodDelete:
			deleted.Add(1)
		default:
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	defer live.Close()
	dead := func() *Node { return &Node{Admin: NewAdmin(t.TempDir() + "/dead.sock")} }
	n := dead()
	n.Others = []*Node{{Admin: NewAdmin(live.Listener.Addr().String())}, dead()}

	if err := n.DeleteUsers(t.Context(), &Made{Users: []string{"a", "b"}}); err != nil || deleted.Load() != 2 {
		t.Errorf("%d users were deleted: %v", deleted.Load(), err)
	}
}

// A server of release 0.7 refuses every body over 1 MiB. All users of a large run are still deleted.
func TestDeleteFitsIntoAnOlderServersLimit(t *testing.T) {
	var deleted atomic.Int64
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var in struct{ Users []string }
		if r.Method == http.MethodPost && json.NewDecoder(http.MaxBytesReader(w, r.Body, limits.BulkBody)).Decode(&in) != nil {
			w.WriteHeader(http.StatusRequestEntityTooLarge)
		}
		deleted.Add(int64(len(in.Users)))
	}))
	defer s.Close()

	const users, longestName = 200_000, "bench-0123abcd-a4999999-59"
	n := &Node{Admin: NewAdmin(s.Listener.Addr().String())}
	if err := n.DeleteUsers(t.Context(), &Made{Users: slices.Repeat([]string{longestName}, users)}); err != nil || deleted.Load() != users {
		t.Errorf("%d users were deleted: %v", deleted.Load(), err)
	}
}
