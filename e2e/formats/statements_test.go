package formats

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/node"
	"github.com/rookery-im/rookery/node/restore"
	"github.com/rookery-im/rookery/node/settings"
)

func TestStatedAndRememberedSettingsOpen(t *testing.T) {
	t.Parallel()
	dir := unpack(t, "testdata/statements/level10-1e1dc06.tar.gz")
	survivors, err := restore.OpenSurvivors([]string{filepath.Join(dir, "data")})
	check(t, err)
	var out strings.Builder
	recovered, later := t.TempDir(), func() time.Time { return time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC) }
	_, err = restore.Options{Out: &out}.Build(t.Context(), filepath.Join(recovered, "data"), later, survivors.CopyTo)
	check(t, errors.Join(err, survivors.Close()))
	if !strings.Contains(out.String(), "old nodes: registration, token-life.") {
		t.Errorf("a recovery says:\n%s", &out)
	}

	// Only a sender's ttl ends a message in a gap in time.
	s := start(t, recovered)
	s.expectMailbox(s.login("bob", 1), "alice 1: waits")

	s = start(t, dir, func(c *node.Config) { c.Registration = "" })
	s.expectCtl("status", "belongs to a drill")
	if mode := s.Registration(); mode != "closed" {
		t.Errorf("registration is %s", mode)
	}
}

func TestInheritedSettingsOpen(t *testing.T) {
	t.Parallel()
	s := start(t, unpack(t, "testdata/statements/level11.tar.gz"), func(c *node.Config) {
		c.TimeToLive, c.Registration = node.DefaultConfig().TimeToLive, ""
		c.Settings = settings.Of(*c)
	})
	s.expectCtl("status", "no longer in any node's configuration: registration, time-to-live.")
	if mode := s.Registration(); mode != "closed" {
		t.Errorf("registration is %s", mode)
	}
	s.expectCtl("setting list", " 3h\n")
}
