package datadir

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/feature"
)

// releasedIdentity was written by db1db47.
const releasedIdentity = `{
  "format": 3,
  "node": "628e2bfc-e676-4857-9827-0e14a21caed4",
  "state": "in use",
  "cluster": "41722ef1-5162-43d7-98e3-aeafdeb41732",
  "origin": "creates",
  "number": 1,
  "shards": 4,
  "incarnation": 2,
  "check": 1497333258
}
`

func withIdentity(t *testing.T, text string) (path string) {
	t.Helper()
	path = used(t)
	done(t, os.WriteFile(filepath.Join(path, identityName), []byte(text), 0o600))
	return path
}

func identityText(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(path, identityName))
	done(t, err)
	return string(data)
}

// Rollback works only while the old binary finds the very bytes that it would write.
func TestLevelZeroKeepsTheReleasedFormat(t *testing.T) {
	path := withIdentity(t, releasedIdentity)
	d := open(t, path)
	done(t, d.change(func(*identity) {}))
	done(t, d.RecordLevel(feature.Base))
	if got := identityText(t, path); got != releasedIdentity {
		t.Errorf("rewritten as %s", got)
	}
	done(t, d.Begin(Creates))
	if got := identityText(t, path); d.Level() != feature.Base || !strings.Contains(got, `"format": 3`) {
		t.Errorf("a start changed the level or format: %s", got)
	}
}

// The old binary reads only the format number, so that must change with the level.
func TestRecordedLevelLastsAndChangesTheFormat(t *testing.T) {
	path := withIdentity(t, releasedIdentity)
	d := open(t, path)
	done(t, d.RecordLevel(feature.Level1))
	done(t, d.RecordLevel(feature.Base))
	if err := d.RecordLevel(feature.Newest + 1); err == nil {
		t.Error("recorded a level that this binary does not support")
	}
	done(t, d.Close())
	d = open(t, path)
	done(t, d.Begin(Creates))
	text := identityText(t, path)
	if d.Level() != feature.Level1 || !strings.Contains(text, `"format": 4`) {
		t.Errorf("level %d in %s", d.Level(), text)
	}

	at := func(level feature.Level) string {
		return withIdentity(t, strings.Replace(text, `"level": 1`, fmt.Sprintf(`"level": %d`, level), 1))
	}
	refused(t, at(feature.Newest+1), ErrNewer, fmt.Sprintf("feature level %d", feature.Newest+1), "run the version that wrote it")
	refused(t, at(feature.Base), ErrDamaged)
}

// A joining node learns its level from the cluster, also after an aborted attempt
// to create one.
func TestOnlyACreatorStartsAtTheNewestLevel(t *testing.T) {
	d := open(t, t.TempDir())
	done(t, d.Begin(Creates))
	if d.Level() != feature.Newest {
		t.Errorf("a creator is at level %d", d.Level())
	}
	done(t, d.Begin(Joins))
	if d.Level() != feature.Base {
		t.Errorf("a joiner is at level %d", d.Level())
	}
}
