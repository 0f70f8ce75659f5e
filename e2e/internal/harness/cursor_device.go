//go:build linux

package harness

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
)

// ExpectWaiting restores a backup, and waits until the mailbox of the token's device contains the message with the given id.
func ExpectWaiting(t *testing.T, token, id string, from ...string) {
	t.Helper()
	data := t.TempDir()
	RunOffline(t, 0, "intact", append([]string{"restore", "--data", data, "--from"}, from...)...)
	s := ClusterIn(t, data).Nodes[0]
	Eventually(t, "the restored cluster has the message", func() error {
		if status, body := s.REST("GET /v1/messages", token, ""); !strings.Contains(fmt.Sprint(body["messages"]), id) {
			return fmt.Errorf("%d %v", status, body)
		}
		return nil
	})
}

// SendToBob queues a message for bob, and returns bob's token and the message's id.
func SendToBob(s *Server, tokens map[string]string) (token, id string) {
	id = NewID()
	Eventually(s.T, "a message is sent", func() error {
		if status, body := s.REST("POST /v1/messages", tokens["alice/1"], fmt.Sprintf(`{"id":%q,"to":{"user":"bob"},"payload":"aGk="}`, id)); status/100 != 2 {
			return fmt.Errorf("%d %v", status, body)
		}
		return nil
	})
	return tokens["bob/1"], id
}

// CursorDevice is a device that resumes from its mailbox cursor alone when it moves to another server, as the protocol
// requires. It does not deduplicate direct messages.
type CursorDevice struct{ *GroupDevice }

// MoveTo connects with the device's cursor, and waits for the backlog.
func (d CursorDevice) MoveTo(s *Server) {
	d.T.Helper()
	d.Mu.Lock()
	d.server, d.REST, d.notices, d.Acked = s, s.Client(d.REST.Token), nil, d.Seq
	d.Mu.Unlock()
	d.ByWebSocket()
}

// Tell sends a text by WebSocket, and returns the message's order number.
func (d CursorDevice) Tell(to, text string) (order uint64) {
	d.T.Helper()
	before := len(d.Told())
	d.Write("%s", SendText(2, NewID(), to, text))
	Eventually(d.T, text+" is sent", func() (err error) {
		for _, notice := range d.Told()[before:] {
			if _, number, ok := strings.Cut(notice, " sent "); ok {
				order, err = strconv.ParseUint(number, 10, 53) // JavaScript has no larger integers
				return err
			}
		}
		return fmt.Errorf("the device was told %q", d.Told())
	})
	return order
}
