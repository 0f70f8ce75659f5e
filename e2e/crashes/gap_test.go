//go:build linux && amd64

package crashes

import (
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

const fortyDays = 40 * 24 * time.Hour

// sendToGroup sends one message to a new group of all the absent users.
func sendToGroup(a *harness.AbsentUsers, through *harness.Server) {
	a.T.Helper()
	var members []string
	id := harness.NewID()
	for user := range a.Sent {
		members, a.Sent[user] = append(members, user), append(a.Sent[user], id)
	}
	alice := through.GroupDevice(a.T, a.Tokens["alice/1"])
	group, _ := alice.Create(members...)
	alice.Do("POST /v1/messages", harness.JSON(map[string]any{"id": id, "to": map[string]string{"group": group}, "payload": []byte("hello")}), nil)
}

// A single node starts with its clock 40 days ahead, and a time service corrects that later.
func TestGapOnOneNode(t *testing.T) {
	t.Parallel()
	s, clock := harness.NewServer(t, "--shards", "2", "--token-life", "100d", "--history", "30d"), &harness.WallClock{T: t}
	s.Begin = clock.Start
	s.Restart()
	users := harness.NewAbsentUsers(s)
	users.Send(s)
	sendToGroup(users, s)

	s.Stop()
	clock.Offset = fortyDays
	s.Restart()
	s.CtlFails("expiry is 40 days behind the clock", "status", "--check")
	users.ExpectTTLByTheClock(s)
	users.ExpectNothingLost(s)

	carol := s.GroupDevice(t, users.Tokens["carol/1"])
	s.CtlFails("catching up with the clock permanently deletes", "setting", "set", "history", "30d")
	carol.ExpectKept("alice", "hello")
	s.Ctl("setting", "set", "history", "30d", "--yes")
	carol.ExpectKept("alice")

	clock.Set(0)
	s.Ctl("status", "--check", "--wait", "1m")
	users.Send(s) // alice and bob have seen messages that are dated 40 days ahead
	users.ExpectNothingLost(s)
}

// The machine that runs restore or recover has its clock 40 days ahead. By that clock, every message and device expired
// ten days ago.
func TestGapInARestore(t *testing.T) {
	t.Parallel()
	old, saved := t.TempDir(), t.TempDir()
	s := harness.NewServerIn(t, old, "--shards", "2", "--token-life", "100d")
	s.Restart()
	users := harness.NewAbsentUsers(s)
	users.Send(s)
	sendToGroup(users, s)
	s.Ctl("backup", "--to", saved)
	s.Stop()

	for _, args := range [][]string{{"restore", "--from", saved}, {"recover", "--from", old, "--yes"}} {
		var out strings.Builder
		data, clock := t.TempDir(), &harness.WallClock{T: t, Offset: fortyDays}
		cmd := exec.CommandContext(t.Context(), harness.Binary(), append(args, "--data", data)...)
		cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = &out, &out, &syscall.SysProcAttr{}
		if err := clock.Start(cmd); err != nil {
			t.Fatal(err)
		}
		if err := cmd.Wait(); err != nil || !strings.Contains(out.String(), "40.0 days old") {
			t.Errorf("%s: %v: %s", args[0], err, &out)
		}

		s := harness.NewServerIn(t, data)
		s.Begin = clock.Start
		s.Restart()
		users.ExpectNothingLost(s)

		s.CtlFails("confirm with --yes", "clock", "accept")
		s.Ctl("clock", "accept", "--yes")
		s.Ctl("status", "--check", "--wait", "1m")
		harness.Eventually(t, "bob's messages have expired", func() error {
			if got, _ := harness.WaitingIDs(t, s.GroupDevice(t, users.Tokens["bob/1"]).REST); len(got) > 0 {
				return fmt.Errorf("bob gets %v", got)
			}
			return nil
		})
		s.Stop()
	}
}
