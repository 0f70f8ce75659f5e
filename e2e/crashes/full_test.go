//go:build linux

package crashes

import (
	"context"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

// The file system really fills up, so that a write to an unbacked mapped page would kill the
// process with SIGBUS. The node refuses sends as unavailable, stays up, reports the fault, and
// serves again without a restart once there is space. The rounds alternate between running out of
// space at a checkpoint and at the end of the log.
func TestFullDisk(t *testing.T) {
	seed := seedtest.Seed(t)
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=640m"); err != nil {
		t.Fatalf("mount: %v (this test needs root)", err)
	}
	t.Cleanup(func() { // runs after the server's cleanup, which is registered later
		if err := syscall.Unmount(dir, 0); err != nil {
			t.Error(err)
		}
	})
	s := harness.NewServerIn(t, filepath.Join(dir, "data"), "--disk-reserve", "16MiB")
	s.Start()
	s.WaitReady()
	d := &traffic.Director{T: t, Server: s, RNG: rand.New(rand.NewPCG(seed, 0))}
	d.Cast(6, 2)
	d.CastListeners()
	backlogs := newBacklogs(t, s, 20)
	stop := d.Action()
	for round := range harness.EnvInt(t, "E2E_DISK_ROUNDS", 2) {
		s.Kill()
		s.Extra = [][]string{{"--checkpoint-memory", "1MiB"}, nil}[round%2]
		s.Restart()
		d.TalkUntil("something is sent", sendMore(d, &d.Count.Sents))
		harness.FillDisk(t, filepath.Join(dir, "ballast"))
		stored := backlogs.untilRefused(t)
		d.TalkUntil("the node is not ready", func() bool { return d.Status("/readyz") == http.StatusServiceUnavailable })
		if d.Status("/healthz") != http.StatusOK || !s.Alive() {
			t.Fatal("the node did not stay up")
		}
		checkDiskErrors(d)
		if err := os.Remove(filepath.Join(dir, "ballast")); err != nil {
			t.Fatal(err)
		}
		s.WaitReady()
		d.TalkUntil("something is sent again", sendMore(d, &d.Count.Sents))
		d.Judge(fmt.Sprintf("round %d", round))
		s.Kill()
		s.Restart()
		d.Judge(fmt.Sprintf("round %d, started again", round))
		backlogs.check(t)
		t.Logf("round %d: refused after %d large messages", round, stored)
	}
	d.Settle()
	stop()
	d.JudgeAtRest()
}

// checkDiskErrors checks that the metrics and the status report a disk fault.
func checkDiskErrors(d *traffic.Director) {
	d.T.Helper()
	if d.Server.DiskErrors() == 0 {
		d.T.Error("no metric reports the disk fault")
	}
	d.TalkUntil("the status names the disk fault", func() bool {
		_, text, _ := d.Server.Status()
		return strings.Contains(text, "cannot write its log") || strings.Contains(text, "its checkpoints fail")
	})
}

// backlog is an offline user and a sender who writes to it.
type backlog struct {
	user         string
	away, writer *harness.REST
	kept         []string // ids
}

type backlogs []*backlog

func newBacklogs(t *testing.T, s *harness.Server, n int) backlogs {
	t.Helper()
	var users []string
	for i := range n {
		users = append(users, fmt.Sprint("away", i), fmt.Sprint("writer", i))
	}
	tokens := s.People(1, users...)
	var out backlogs
	for i := range n {
		user := fmt.Sprint("away", i)
		out = append(out, &backlog{user: user, away: s.Client(tokens[user+"/1"]), writer: s.Client(tokens[fmt.Sprint("writer", i)+"/1"])})
	}
	return out
}

// untilRefused has every sender write until one gets "unavailable".
func (all backlogs) untilRefused(t *testing.T) int64 {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*harness.WaitTimeout)
	defer cancel()
	var stored atomic.Int64
	var refused atomic.Bool
	var writing sync.WaitGroup
	for _, h := range all {
		writing.Go(func() {
			for !refused.Load() && ctx.Err() == nil {
				switch err := h.write(ctx); harness.ProblemCode(err) {
				case "":
					if err != nil {
						t.Errorf("not answered: %v", err)
						return
					}
					stored.Add(1)
				case "unavailable":
					refused.Store(true)
				case "rate_limited", "mailbox_full":
					pause := time.NewTimer(50 * time.Millisecond)
					<-pause.C
				default:
					t.Error(err)
					return
				}
			}
		})
	}
	writing.Wait()
	if !refused.Load() {
		t.Fatalf("nothing was refused after %d messages", stored.Load())
	}
	return stored.Load()
}

func (h *backlog) write(ctx context.Context) error {
	id := harness.NewID()
	payload := base64.StdEncoding.EncodeToString([]byte(strings.Repeat(id, 1200)))
	err := h.writer.Call(ctx, "POST", "/v1/messages", fmt.Sprintf(`{"id":%q,"to":{"user":%q},"payload":%q}`, id, h.user, payload), nil)
	if err == nil {
		h.kept = append(h.kept, id)
	}
	return err
}

// check verifies that every accepted message is in its mailbox, and acks them. Messages with an
// unknown outcome may be there too.
func (all backlogs) check(t *testing.T) {
	t.Helper()
	for _, h := range all {
		got, last := harness.WaitingIDs(t, h.away)
		for _, id := range h.kept {
			if !slices.Contains(got, id) {
				t.Fatalf("lost: %s has %d messages, and not %s", h.user, len(got), id)
			}
		}
		if last > 0 {
			if err := h.away.Ack(t.Context(), last); err != nil {
				t.Fatal(err)
			}
		}
		h.kept = nil
	}
}
