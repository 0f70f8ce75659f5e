//go:build linux

package operations

import (
	"errors"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
)

// History is deleted only if the operator changes the history setting and confirms the change. The deleted messages are then
// erased from the disk even if no user is active.
func TestOnlyAnOperatorShortensHistory(t *testing.T) {
	t.Parallel()
	s := harness.NewServerIn(t, t.TempDir(), "--shards", "2", "--hibernate-after", "10ms", "--erase-within", "1s")
	s.Extra = []string{"--history", "90d"}
	s.Restart()
	tokens := s.People(1, "alice", "bob")
	alice, bob := harness.CursorDevice{GroupDevice: s.GroupDevice(t, tokens["alice/1"])}, harness.CursorDevice{GroupDevice: s.GroupDevice(t, tokens["bob/1"])}
	alice.MoveTo(s)
	said := []string{traffic.MarkerAcked}
	alice.Tell("bob", traffic.MarkerAcked)
	for _, flags := range [][]string{nil, {"--history", "1s"}} {
		s.Kill()
		s.Extra = flags
		s.Restart()
		s.ExpectSetting("history", "90d", "cluster")
		alice.MoveTo(s)
		alice.Tell("bob", "more")
		said = append(said, "more")
	}
	s.CtlFails("deletes all history of every user and group from before", "setting", "set", "history", "30d")
	s.CtlFails("HTTP 428", "setting", "set", "history", "off")
	s.Set("history", "forever")
	s.Ctl("setting", "unset", "history")
	if text := s.CtlOutput("status"); !strings.Contains(text, "History: forever.") {
		t.Error(text)
	}
	bob.MoveTo(s)
	bob.Ack()
	alice.ExpectKept("bob", said...)
	bob.ExpectKept("alice", said...)

	s.Ctl("setting", "set", "history", "1s", "--yes")
	(&traffic.Planting{T: t}).AwaitErased(s)
	s.Set("history", "1d")
	alice.Tell("bob", "until it is off")
	s.Ctl("setting", "set", "history", "off", "--yes")
	bob.Refused("failed_precondition", "GET /v1/conversations/alice/messages", "")
	s.Set("history", "forever")
	alice.ExpectKept("bob")
	bob.ExpectKept("alice")
}

// If the nodes have different --history flags, the cluster uses the shortest retention among the data nodes. When the flag
// with that value is removed, the cluster keeps the value, and the status shows a warning.
func TestClusterKeepsOnlyTheHistoryOfAllDataNodes(t *testing.T) {
	c := &harness.Cluster{T: t}
	first := c.Add("--shards", "2")
	second := c.Add("--history", "90d")
	gateway := c.Add("--roles", "gateway", "--history", "forever", "--history-quota", "2GiB")
	gateway.Register("alice") // this would wait for history to start
	first.ExpectSetting("history", "off", "default")
	second.ExpectSetting("history", "off", "cluster")
	first.AwaitStatus("Give every data node that value")

	first.Stop()
	first.Extra = []string{"--history", "30d"}
	first.Restart()
	gateway.AwaitStatus(`"history": "30d"`)
	harness.Eventually(t, "the audit log has the change", func() error {
		if audit := first.CtlOutput("audit"); !strings.Contains(audit, "setting.raised") {
			return errors.New(audit)
		}
		return nil
	})
	for _, s := range c.Nodes {
		s.ExpectSetting("history", "30d", "cluster")
	}
	first.ExpectSetting("history-quota", "unlimited", "cluster")

	const warning = "once started with that value"
	first.Stop()
	first.Extra = nil
	first.Restart()
	first.AwaitStatus(warning)
	first.Set("history", "30d")
	if status := first.CtlOutput("status"); strings.Contains(status, warning) {
		t.Errorf("the operator has confirmed it, and the status says: %s", status)
	}
}
