//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/history"
)

// readKept reads all messages of a conversation's history, oldest first.
func readKept(t *testing.T, c *rest, peer string) (all []history.Kept, err error) {
	for cursor := ""; ; {
		var page struct {
			Messages []frame
			Before   string
		}
		if err := c.call(t.Context(), "GET", "/v1/conversations/"+peer+"/messages?limit=100"+cursor, "", &page); err != nil {
			return nil, err
		}
		var kept []history.Kept
		for _, f := range page.Messages {
			if d := f.Deliver; d != nil {
				kept = append(kept, history.Kept{ID: d.ID, From: history.Device{User: d.From.User, N: d.From.Device}, Order: d.Order, Time: d.Time, Payload: string(d.Payload)})
			}
		}
		if all, cursor = append(kept, all...), "&before="+page.Before; page.Before == "" {
			return all, nil
		}
	}
}

// judgeKept checks the history of every direct chat, and the group's as its owner sees it.
func (d *director) judgeKept() {
	d.t.Helper()
	d.server.set("rate-requests", "100000/100000")
	for _, p := range d.phones {
		c := d.server.client(p.token)
		for _, peer := range p.peers {
			if p.me.N != 1 || history.IsGroup(peer) && p.me != d.owner.me {
				continue
			}
			eventually(d.t, "history is complete", func() error {
				kept, err := readKept(d.t, c, peer)
				if err != nil {
					return err
				}
				return errors.Join(d.judged.CheckKept(p.me.User, peer, kept)...)
			})
		}
	}
}

// expectKept waits until a conversation's history has exactly these texts.
func (d *groupDevice) expectKept(peer string, want ...string) {
	d.t.Helper()
	eventually(d.t, fmt.Sprintf("the history with %s is %q", peer, want), func() error {
		kept, err := readKept(d.t, d.rest, peer)
		if err == nil && !slices.EqualFunc(kept, want, func(k history.Kept, text string) bool { return k.Payload == text }) {
			err = fmt.Errorf("it is %+v", kept)
		}
		return err
	})
}

// Nothing but a confirmed change deletes history. That one reaches the disk without any user's help.
func TestOnlyAnOperatorShortensHistory(t *testing.T) {
	t.Parallel()
	s := newServerIn(t, t.TempDir(), "--shards", "2", "--hibernate-after", "10ms", "--erase-within", "1s")
	s.extra = []string{"--history", "90d"}
	s.restart()
	tokens := s.people(1, "alice", "bob")
	alice, bob := cursorDevice{s.groupDevice(t, tokens["alice/1"])}, cursorDevice{s.groupDevice(t, tokens["bob/1"])}
	alice.moveTo(s)
	said := []string{markerAcked}
	alice.tell("bob", markerAcked)
	for _, flags := range [][]string{nil, {"--history", "1s"}} {
		s.kill()
		s.extra = flags
		s.restart()
		s.expectSetting("history", "90d", "cluster")
		alice.moveTo(s)
		alice.tell("bob", "more")
		said = append(said, "more")
	}
	s.ctlFails("deletes all history of every user and group from before", "setting", "set", "history", "30d")
	s.ctlFails("HTTP 428", "setting", "set", "history", "off")
	s.set("history", "forever")
	s.ctl("setting", "unset", "history")
	if text := s.ctlOutput("status"); !strings.Contains(text, "History: forever.") {
		t.Error(text)
	}
	bob.moveTo(s)
	bob.ack()
	alice.expectKept("bob", said...)
	bob.expectKept("alice", said...)

	s.ctl("setting", "set", "history", "1s", "--yes")
	(&planting{t: t}).awaitErased(s)
	s.set("history", "1d")
	alice.tell("bob", "until it is off")
	s.ctl("setting", "set", "history", "off", "--yes")
	bob.refused("failed_precondition", "GET /v1/conversations/alice/messages", "")
	s.set("history", "forever")
	alice.expectKept("bob")
	bob.expectKept("alice")
}

// The nodes' own history holds only as far as all data nodes agree. It outlasts their flags, with a warning.
func TestClusterKeepsOnlyTheHistoryOfAllDataNodes(t *testing.T) {
	c := &cluster{t: t}
	first := c.add("--shards", "2")
	second := c.add("--history", "90d")
	gateway := c.add("--roles", "gateway", "--history", "forever", "--history-quota", "2GiB")
	gateway.register("alice") // this would wait for history to start
	first.expectSetting("history", "off", "default")
	second.expectSetting("history", "off", "cluster")
	first.awaitStatus("Give every data node that value")

	first.stop()
	first.extra = []string{"--history", "30d"}
	first.restart()
	gateway.awaitStatus(`"history": "30d"`)
	eventually(t, "the audit log has the change", func() error {
		if audit := first.ctlOutput("audit"); !strings.Contains(audit, "setting.raised") {
			return errors.New(audit)
		}
		return nil
	})
	for _, s := range c.nodes {
		s.expectSetting("history", "30d", "cluster")
	}
	first.expectSetting("history-quota", "unlimited", "cluster")

	const warning = "once started with that value"
	first.stop()
	first.extra = nil
	first.restart()
	first.awaitStatus(warning)
	first.set("history", "30d")
	if status := first.ctlOutput("status"); strings.Contains(status, warning) {
		t.Errorf("the operator has confirmed it, and the status says: %s", status)
	}
}
