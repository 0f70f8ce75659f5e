package node

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/persistence/datadir"
)

// Each start raises the incarnation, so an older copy must stop for good at its first. The member then returns.
func TestOlderCopyStaysRefused(t *testing.T) {
	t.Parallel()
	for name, peerRestarts := range map[string]bool{"by a link": false, "by the meta group": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := &testCluster{t: t}
			one := w.start(t.TempDir(), nil)
			defer func() { w.end(one) }()

			// Each start has new ports.
			data, copied := t.TempDir(), t.TempDir()
			runMember := func() {
				two := w.start(data, nil)
				defer w.end(two)
				w.until(two, "the member is not admitted", func(v *control.View) bool {
					m, _ := v.Member(2)
					return m.Incarnation == two.dir.Incarnation() && m.State == control.Ready
				})
			}
			runMember()
			if err := os.CopyFS(copied, os.DirFS(data)); err != nil {
				t.Fatal(err)
			}
			runMember()
			if peerRestarts {
				w.end(one)
				one = w.start(one.cfg.Data, func(c *Config) { c.Place.Gossip, c.Place.Join = w.seed, nil })
			}

			older := w.start(copied, nil)
			w.until(one, "the copy keeps running", func(*control.View) bool { return older.Err() != nil })
			w.end(older)
			if _, err := Start(older.cfg.Node); !errors.Is(err, datadir.ErrCopy) || !strings.Contains(err.Error(), "an older copy") {
				t.Fatalf("the copy's second start: %v; its first: %v", err, older.Err())
			}
			runMember()
		})
	}
}
