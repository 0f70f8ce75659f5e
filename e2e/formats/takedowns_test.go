package formats

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/apps/ctl"
	"github.com/rookery-im/rookery/internal/domain/takedown"
	"github.com/rookery-im/rookery/node/restore"
)

// One takedown and one older SDK's edit are in Badger, and the others in the log.
func TestTakedownsAndOlderChangesOpen(t *testing.T) {
	t.Parallel()
	eachFixture(t, "testdata/*-takedowns-*.tar.gz", func(s *server, dir string) {
		const id = "01935b3e-6f2c-7a4e-9d1b-00000000000"
		for _, in := range []string{"badger", "log"} {
			viewer := s.login(in+"-viewer", 1)
			s.expect(viewer, "GET /v1/messages", "", id+"2")
			s.call(strings.TrimSpace(string(read(s.t, dir, "apikey"))), fmt.Sprintf("DELETE /v1/server/users/%s-viewer/conversations/%[1]s-editor/messages/%s1?olderChanges=true", in, id), "")
			if left := s.expect(viewer, "GET /v1/messages", ""); strings.Contains(string(left), id+"2") {
				s.t.Errorf("%s-viewer still has the edit: %s", in, left)
			}
		}
		var out strings.Builder
		var list takedown.List
		check(s.t, ctl.Run(s.t.Context(), []string{"--admin", s.AdminAddr(), "media", "taken-down"}, &out))
		if check(s.t, json.Unmarshal([]byte(out.String()), &list)); len(list.Marks) != 4 {
			s.t.Errorf("want two marks for each file: %s", &out)
		}
	})
}

// The list is from the backup's cluster, after the takedown of kim's picture.
func TestListOfTakedownsApplies(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	o := restore.Options{Out: &out}
	check(t, o.Takedowns.ReadFile("testdata/takedowns-b99494a.json"))
	_, err := o.Build(t.Context(), filepath.Join(t.TempDir(), "data"), time.Now, readBackupFixture)
	if err != nil || !strings.Contains(out.String(), "Left out 1 media") {
		t.Errorf("%v: %s", err, &out)
	}
}
