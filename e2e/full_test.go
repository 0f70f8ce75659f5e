//go:build e2e && linux

package e2e

import (
	"context"
	"encoding/base64"
	"errors"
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
	s := newServerIn(t, filepath.Join(dir, "data"), "--disk-reserve", "16MiB")
	s.start()
	s.waitReady()
	d := &director{t: t, server: s, rng: rand.New(rand.NewPCG(seed, 0))}
	d.cast(6, 2)
	d.castListeners()
	backlogs := newBacklogs(t, s, 20)
	stop := d.action()
	for round := range envInt(t, "E2E_DISK_ROUNDS", 2) {
		s.kill()
		s.extra = [][]string{{"--checkpoint-memory", "1MiB"}, nil}[round%2]
		s.restart()
		d.talkUntil("something is sent", d.more(&d.count.sents))
		fill(t, filepath.Join(dir, "ballast"))
		stored := backlogs.untilRefused(t)
		d.talkUntil("the node is not ready", func() bool { return d.status("/readyz") == http.StatusServiceUnavailable })
		if d.status("/healthz") != http.StatusOK || !s.alive() {
			t.Fatal("the node did not stay up")
		}
		d.checkDiskErrors()
		if err := os.Remove(filepath.Join(dir, "ballast")); err != nil {
			t.Fatal(err)
		}
		s.waitReady()
		d.talkUntil("something is sent again", d.more(&d.count.sents))
		d.judge(fmt.Sprintf("round %d", round))
		s.kill()
		s.restart()
		d.judge(fmt.Sprintf("round %d, started again", round))
		backlogs.check(t)
		t.Logf("round %d: refused after %d large messages", round, stored)
	}
	d.settle()
	stop()
	d.judgeAtRest()
}

// checkDiskErrors checks that the metrics and the status report a disk fault.
func (d *director) checkDiskErrors() {
	d.t.Helper()
	if d.server.diskErrors() == 0 {
		d.t.Error("no metric reports the disk fault")
	}
	d.talkUntil("the status names the disk fault", func() bool {
		_, text, _ := d.server.status()
		return strings.Contains(text, "cannot write its log") || strings.Contains(text, "its checkpoints fail")
	})
}

// diskErrors sums two metrics: whether the log is broken now, and the failed checkpoints.
func (s *server) diskErrors() float64 {
	s.t.Helper()
	total := 0.0
	for _, name := range []string{"rookery_raftlog_broken", "rookery_shard_checkpoint_errors_total"} {
		n, err := s.measure(name)
		if err != nil {
			s.t.Fatal(err)
		}
		total += n
	}
	return total
}

// fill writes to a file until the disk is full.
func fill(t *testing.T, path string) {
	t.Helper()
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for size := 1 << 20; size > 0; {
		switch _, err := f.Write(make([]byte, size)); {
		case errors.Is(err, syscall.ENOSPC):
			size /= 2
		case err != nil:
			t.Fatal(err)
		}
	}
}

// backlog is an offline user and a sender who writes to it.
type backlog struct {
	user         string
	away, writer *rest
	kept         []string // ids
}

type backlogs []*backlog

func newBacklogs(t *testing.T, s *server, n int) backlogs {
	t.Helper()
	var users []string
	for i := range n {
		users = append(users, fmt.Sprint("away", i), fmt.Sprint("writer", i))
	}
	tokens := s.people(1, users...)
	var out backlogs
	for i := range n {
		user := fmt.Sprint("away", i)
		out = append(out, &backlog{user: user, away: s.client(tokens[user+"/1"]), writer: s.client(tokens[fmt.Sprint("writer", i)+"/1"])})
	}
	return out
}

// untilRefused has every sender write until one gets "unavailable".
func (all backlogs) untilRefused(t *testing.T) int64 {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*waitTimeout)
	defer cancel()
	var stored atomic.Int64
	var refused atomic.Bool
	var writing sync.WaitGroup
	for _, h := range all {
		writing.Go(func() {
			for !refused.Load() && ctx.Err() == nil {
				switch err := h.write(ctx); problemCode(err) {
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
	id := newID()
	payload := base64.StdEncoding.EncodeToString([]byte(strings.Repeat(id, 1200)))
	err := h.writer.call(ctx, "POST", "/v1/messages", fmt.Sprintf(`{"id":%q,"to":{"user":%q},"payload":%q}`, id, h.user, payload), nil)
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
		got, last := waiting(t, h.away)
		for _, id := range h.kept {
			if !slices.Contains(got, id) {
				t.Fatalf("lost: %s has %d messages, and not %s", h.user, len(got), id)
			}
		}
		if last > 0 {
			if err := h.away.ack(t.Context(), last); err != nil {
				t.Fatal(err)
			}
		}
		h.kept = nil
	}
}
