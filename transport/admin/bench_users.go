package admin

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/rookery-im/rookery/internal/domain/ident"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// The bounds of POST /v1/bench-users:drop. They keep its entry in the audit log near that of a bulk creation.
const (
	benchBodyMax = 8 << 20
	benchRunsMax = 1000
	benchAtOnce  = 32
)

// benchRun begins the id of every user of one run of `rookery bench`.
var benchRun = regexp.MustCompile(`^bench-[0-9a-f]{8}-`)

// dropBenchUsers deletes users of the bench, with one entry in the audit log. An entry for each user
// would push out the real ones. That entry cannot name every user, so other ids are refused.
func (a Accounts) dropBenchUsers(r *http.Request) (any, error) {
	var in struct {
		Users []string `json:"users"`
	}
	if err := readJSON(r, benchBodyMax, &in); err != nil {
		return nil, badRequest("%w", err)
	}

	runs := map[string]bool{}
	for i, id := range in.Users {
		run := benchRun.FindString(id)
		if run == "" || ident.CheckUser(id) != nil {
			return nil, badRequest("users[%d]: was not created by rookery bench; use DELETE /v1/users/{id}", i)
		}
		runs[run] = true
	}
	if len(runs) > benchRunsMax {
		return nil, badRequest("users: may belong to at most %d bench runs", benchRunsMax)
	}
	NoteTarget(r, "prefixes", strings.Join(slices.Sorted(maps.Keys(runs)), " "))
	NoteTarget(r, "count", strconv.Itoa(len(in.Users)))

	for batch := range slices.Chunk(in.Users, benchAtOnce) {
		errs := make([]error, len(batch))
		var running sync.WaitGroup
		for i, id := range batch {
			running.Go(func() { errs[i] = a.deleteIfPresent(r.Context(), id) })
		}
		running.Wait()
		if err := cmp.Or(errs...); err != nil {
			// Some users may be gone, so the audit log must not say "refused".
			return nil, WithStatus(http.StatusServiceUnavailable, err)
		}
	}
	return struct{}{}, nil
}

// deleteIfPresent deletes a user with its uploads.
func (a Accounts) deleteIfPresent(ctx context.Context, id string) error {
	err := a.removeFiles(ctx, id, ident.CheckUser, a.Media.BanAndDeleteUploads)
	if err == nil {
		_, err = a.manage(ctx, id, &nodepb.ManageUser{Body: &nodepb.ManageUser_Delete{Delete: true}})
	}
	if statusOf(err) == http.StatusNotFound {
		return nil
	}
	return err
}
