//go:build linux

package crashes

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// A directory keeps its shard loops whatever later starts ask for, and needs all their logs.
func TestLoopsChangeBetweenStarts(t *testing.T) {
	s := harness.NewServer(t, "--shards=8", harness.UnlimitedSends)
	users := strings.Fields("ann bob cat dan eve fay gus hal ida jon")
	var token string
	for i, loops := range []string{"3", "1", "5"} {
		s.Extra = []string{"--loops", loops}
		if s.Restart(); i == 0 {
			token = s.People(1, users...)["ann/1"]
		}
		for round := range 5 { // each connection is on the next loop
			conn, _, err := s.Hello(token)
			if err == nil {
				err = harness.SendTwoToEach(t.Context(), conn, users[1:], uint64(10*i+2*round+1))
			}
			if err != nil {
				t.Fatalf("with %s loops: %v", loops, err)
			}
		}
		if _, err := s.Measure(`rookery_loop_busy_seconds_total{loop="2"}`); err != nil {
			t.Error(err)
		}
		s.Kill()
	}
	if err := os.RemoveAll(filepath.Join(s.DataDir(), "log-2")); err != nil {
		t.Fatal(err)
	}
	if out, _ := exec.CommandContext(t.Context(), harness.Binary(), s.Args...).CombinedOutput(); !strings.Contains(string(out), "log-2 is missing") {
		t.Errorf("without one of its logs: %s", out)
	}
}
