//go:build e2e && linux && amd64

package e2e

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

const fortyDays = 40 * 24 * time.Hour

// expectTTLByTheClock checks that a short ttl ends a direct message, its sender's copy and a group's message.
func (a *absentUsers) expectTTLByTheClock(through *server) {
	a.t.Helper()
	alice := through.groupDevice(a.t, a.tokens["alice/1"])
	group, _ := alice.create("bob")
	direct, inGroup := newID(), newID()
	for id, to := range map[string]map[string]string{direct: {"user": "bob"}, inGroup: {"group": group}} {
		alice.do("POST /v1/messages", compact(map[string]any{"id": id, "to": to, "payload": []byte("brief"), "ttl": "1s"}), nil)
	}

	eventually(a.t, "the messages with a ttl have expired", func() error {
		for _, device := range []string{"bob/1", "alice/2"} {
			got, _ := waiting(a.t, through.groupDevice(a.t, a.tokens[device]).rest)
			if slices.Contains(got, direct) || slices.Contains(got, inGroup) {
				return fmt.Errorf("%s gets %v", device, got)
			}
		}
		if log := alice.log(group); strings.Contains(fmt.Sprint(log), "brief") {
			return fmt.Errorf("the group's log has %v", log)
		}
		return nil
	})
}

// sendToGroup gives all of them one message in a new group.
func (a *absentUsers) sendToGroup(through *server) {
	a.t.Helper()
	var members []string
	id := newID()
	for user := range a.sent {
		members, a.sent[user] = append(members, user), append(a.sent[user], id)
	}
	alice := through.groupDevice(a.t, a.tokens["alice/1"])
	group, _ := alice.create(members...)
	alice.do("POST /v1/messages", compact(map[string]any{"id": id, "to": map[string]string{"group": group}, "payload": []byte("hello")}), nil)
}

// A single node starts with its clock 40 days ahead, and a time service corrects that later.
func TestGapOnOneNode(t *testing.T) {
	t.Parallel()
	s, clock := newServer(t, "--shards", "2", "--token-life", "100d", "--history", "30d"), &wallClock{t: t}
	s.begin = clock.start
	s.restart()
	users := newAbsentUsers(s)
	users.send(s)
	users.sendToGroup(s)

	s.stop()
	clock.offset = fortyDays
	s.restart()
	s.ctlFails("expiry is 40 days behind the clock", "status", "--check")
	users.expectTTLByTheClock(s)
	users.expectNothingLost(s)

	carol := s.groupDevice(t, users.tokens["carol/1"])
	s.ctlFails("catching up with the clock permanently deletes", "setting", "set", "history", "30d")
	carol.expectKept("alice", "hello")
	s.ctl("setting", "set", "history", "30d", "--yes")
	carol.expectKept("alice")

	clock.set(0)
	s.ctl("status", "--check", "--wait", "1m")
	users.send(s) // alice and bob have seen messages that are dated 40 days ahead
	users.expectNothingLost(s)
}

// By the clock of the machine that restores or recovers, every message and device is ten days overdue.
func TestGapInARestore(t *testing.T) {
	t.Parallel()
	old, saved := t.TempDir(), t.TempDir()
	s := newServerIn(t, old, "--shards", "2", "--token-life", "100d")
	s.restart()
	users := newAbsentUsers(s)
	users.send(s)
	users.sendToGroup(s)
	s.ctl("backup", "--to", saved)
	s.stop()

	for _, args := range [][]string{{"restore", "--from", saved}, {"recover", "--from", old, "--yes"}} {
		var out strings.Builder
		data, clock := t.TempDir(), &wallClock{t: t, offset: fortyDays}
		cmd := exec.CommandContext(t.Context(), binary(t), append(args, "--data", data)...)
		cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = &out, &out, &syscall.SysProcAttr{}
		if err := clock.start(cmd); err != nil {
			t.Fatal(err)
		}
		if err := cmd.Wait(); err != nil || !strings.Contains(out.String(), "40.0 days old") {
			t.Errorf("%s: %v: %s", args[0], err, &out)
		}

		s := newServerIn(t, data)
		s.begin = clock.start
		s.restart()
		users.expectNothingLost(s)

		s.ctlFails("confirm with --yes", "clock", "accept")
		s.ctl("clock", "accept", "--yes")
		s.ctl("status", "--check", "--wait", "1m")
		eventually(t, "bob's messages have expired", func() error {
			if got, _ := waiting(t, s.groupDevice(t, users.tokens["bob/1"]).rest); len(got) > 0 {
				return fmt.Errorf("bob gets %v", got)
			}
			return nil
		})
		s.stop()
	}
}
