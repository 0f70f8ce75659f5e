package formats

import (
	"encoding/json"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/node/restore"
)

// A binary without the bug takes the skipped actors into their era, and delivers the parked steps. So does a
// recovery into another number of shards.
func TestParkedStepsAndOwedErasOpen(t *testing.T) {
	t.Parallel()
	dir, recovered := unpack(t, "testdata/quarantine/level10-555985c.tar.gz"), t.TempDir()
	survivors, err := restore.OpenSurvivors([]string{filepath.Join(dir, "data")})
	check(t, err)
	later := func() time.Time { return time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC) }
	_, err = restore.Options{Shards: 3}.Build(t.Context(), filepath.Join(recovered, "data"), later, survivors.CopyTo)
	check(t, errors.Join(err, survivors.Close()))

	toGroup := strings.Replace(message(string(read(t, dir, "group")), 2), `"user"`, `"group"`, 1)
	for _, dir := range []string{dir, recovered} {
		s := start(t, dir)
		s.awaitOK()
		tablet := s.login("alice", 2)
		s.expectMailbox(tablet, "alice 1: parked", "bob has 1")

		var page struct {
			Next uint64 `json:",string"`
		}
		check(t, json.Unmarshal(s.expect(tablet, "GET /v1/messages", ""), &page))
		if page.Next <= actor.FirstEra.Floor() {
			t.Errorf("the two entries end at seq %d", page.Next)
		}

		var sent struct {
			Order uint64 `json:",string"`
		}
		check(t, json.Unmarshal(s.expect(s.login("bob", 1), "POST /v1/messages", toGroup), &sent))
		if !actor.IsFloor(sent.Order - 1) {
			t.Errorf("the group's first order is %d", sent.Order)
		}
	}
}
