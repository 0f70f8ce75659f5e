//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"
)

// torture selects the long runs. TestMain hides the variable from nodes, because release 0.1 refuses it.
var torture = os.Getenv("ROOKERY_TORTURE") == "1"

// TestMain gives nodes one loop on any machine, unless a test or ROOKERY_LOOPS asks for more.
// Many tests look into log/ and store/, and the released binary has no setting for loops.
func TestMain(m *testing.M) {
	if err := errors.Join(os.Setenv("GOMAXPROCS", "2"), os.Unsetenv("ROOKERY_TORTURE")); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	debug.SetGCPercent(400) // kin-openapi compiles a schema for each check, which makes much garbage
	defer os.RemoveAll(programsDir)
	m.Run()
}

// A directory keeps its shard loops whatever later starts ask for, and needs all their logs.
func TestLoopsChangeBetweenStarts(t *testing.T) {
	s := newServer(t, "--shards=8", unlimitedSends)
	users := strings.Fields("ann bob cat dan eve fay gus hal ida jon")
	var token string
	for i, loops := range []string{"3", "1", "5"} {
		s.extra = []string{"--loops", loops}
		if s.restart(); i == 0 {
			token = s.people(1, users...)["ann/1"]
		}
		for round := range 5 { // each connection is on the next loop
			conn, _, err := s.hello(token)
			if err == nil {
				err = sendTwoToEach(t.Context(), conn, users[1:], uint64(10*i+2*round+1))
			}
			if err != nil {
				t.Fatalf("with %s loops: %v", loops, err)
			}
		}
		if _, err := s.measure(`rookery_loop_busy_seconds_total{loop="2"}`); err != nil {
			t.Error(err)
		}
		s.kill()
	}
	if err := os.RemoveAll(filepath.Join(s.dataDir(), "log-2")); err != nil {
		t.Fatal(err)
	}
	if out, _ := exec.CommandContext(t.Context(), binary(t), s.args...).CombinedOutput(); !strings.Contains(string(out), "log-2 is missing") {
		t.Errorf("without one of its logs: %s", out)
	}
}
