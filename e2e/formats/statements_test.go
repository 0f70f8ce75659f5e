package formats

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/node/restore"
)

func TestStatedAndRememberedSettingsOpen(t *testing.T) {
	t.Parallel()
	dir := unpack(t, "testdata/statements/level10-00e08ac.tar.gz")
	survivors, err := restore.OpenSurvivors([]string{filepath.Join(dir, "data")})
	check(t, err)
	var out strings.Builder
	_, err = restore.Options{Out: &out}.Build(t.Context(), t.TempDir(), time.Now, survivors.CopyTo)
	check(t, errors.Join(err, survivors.Close()))
	if !strings.Contains(out.String(), "old nodes: registration, token-life.") {
		t.Errorf("a recovery says:\n%s", &out)
	}

	s := start(t, dir)
	s.expectCtl("status", "belongs to a drill")
	if mode := s.Registration(); mode != "closed" {
		t.Errorf("registration is %s", mode)
	}
}
