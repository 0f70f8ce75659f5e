package formats

import (
	"path/filepath"
	"strconv"
	"testing"

	"github.com/rookery-im/rookery/internal/testing/nettest"
	"github.com/rookery-im/rookery/internal/testing/waittest"
	"github.com/rookery-im/rookery/node/nodetest"
	"github.com/rookery-im/rookery/node/settings"
)

// A stopped cluster of release 0.5 raises its level by itself, as soon as a majority runs. Node 3 lacks the
// last messages, and node 1 returns only after the raise.
func TestStoppedClusterOpens(t *testing.T) {
	t.Parallel()
	dir := unpack(t, "testdata/cluster/release-0.5.tar.gz")
	gossip := []string{nettest.FreeAddress(t), nettest.FreeAddress(t), nettest.FreeAddress(t)}
	launch := func(number int) *server {
		cfg := nodetest.Config(t)
		cfg.Data, cfg.TimeToLive = filepath.Join(dir, strconv.Itoa(number)), century
		cfg.Place.Gossip, cfg.Place.Join = gossip[number-1], gossip
		cfg.Registration = "" // the node inherits this setting from the existing cluster
		cfg.Settings = settings.Of(cfg)
		return &server{nodetest.Launch(t, cfg), t}
	}
	expectWhole := func(s *server) {
		t.Helper()
		waittest.For(t, "the node is ready", s.Ready)
		s.expectCtl("upgrade status", "at feature level 12")
		if mode := s.Registration(); mode != "closed" {
			t.Errorf("registration is %s", mode)
		}
		s.expectMailbox(string(read(t, dir, "token")), "alice 1: waits", "alice 1: an event", "alice 2: to all")
	}

	second, third := launch(2), launch(3)
	expectWhole(second)
	expectWhole(third)

	first := launch(1)
	waittest.For(t, "node 1 is ready", first.Ready)
	first.expectCtl("upgrade finalize", "Raised the feature level")
	first.expectMailbox(first.login("bob", 1), "alice 1: waits", "alice 1: an event", "alice 2: to all")
}
