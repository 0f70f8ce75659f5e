//go:build linux

package harness

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"github.com/rookery-im/rookery/e2e/history"
)

// ReadKept reads all messages of a conversation's history, oldest first.
func ReadKept(t *testing.T, c *REST, peer string) (all []history.Kept, err error) {
	for cursor := ""; ; {
		var page struct {
			Messages []Frame
			Before   string
		}
		if err := c.Call(t.Context(), "GET", "/v1/conversations/"+peer+"/messages?limit=100"+cursor, "", &page); err != nil {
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

// ExpectKept waits until a conversation's history has exactly these texts.
func (d *GroupDevice) ExpectKept(peer string, want ...string) {
	d.T.Helper()
	Eventually(d.T, fmt.Sprintf("the history with %s is %q", peer, want), func() error {
		kept, err := ReadKept(d.T, d.REST, peer)
		if err == nil && !slices.EqualFunc(kept, want, func(k history.Kept, text string) bool { return k.Payload == text }) {
			err = fmt.Errorf("it is %+v", kept)
		}
		return err
	})
}

// AwaitSend sends messages to bob until a response contains the text want.
func (s *Server) AwaitSend(token, want string) {
	s.T.Helper()
	Eventually(s.T, "a send gets "+want, func() error {
		got := fmt.Sprint(s.REST("POST /v1/messages", token, fmt.Sprintf(`{"id":%q,"to":{"user":"bob"},"payload":"aGk="}`, NewID())))
		if !strings.Contains(got, want) {
			return fmt.Errorf("it gets %s", got)
		}
		return nil
	})
}

const newGroup = `{"name":"Upgraded","members":["member"]}`

// ExpectGroupChat creates a group and sends to it over a WebSocket. The message must reach
// the member, who asks another node.
func ExpectGroupChat(s, other *Server, founder, member string) {
	t := s.T
	t.Helper()
	var group string
	Eventually(t, "a group is created", func() error {
		status, body := s.REST("POST /v1/groups", founder, newGroup)
		if status != http.StatusCreated || body["memberCount"] != 2.0 {
			return fmt.Errorf("%d %v", status, body)
		}
		group, _ = body["group"].(string)
		return nil
	})
	id := NewID()
	Eventually(t, "a send to the group is accepted", func() error {
		conn, _, err := s.Hello(founder)
		if err != nil {
			return err
		}
		defer conn.CloseNow()
		ctx, cancel := context.WithTimeout(t.Context(), WaitTimeout)
		defer cancel()
		err = conn.Write(ctx, websocket.MessageText, fmt.Appendf(nil, `{"send":{"id":%q,"to":{"group":%q}}}`, id, group))
		for text := []byte(nil); err == nil && !bytes.Contains(text, []byte(`{"sent":`)); {
			if _, text, err = conn.Read(ctx); bytes.Contains(text, []byte(`{"error":`)) {
				return errors.New(string(text))
			}
		}
		return err
	})
	Eventually(t, "the member has the message", func() error {
		if status, body := other.REST("GET /v1/messages", member, ""); !strings.Contains(fmt.Sprint(body["messages"]), id) {
			return fmt.Errorf("%d %v", status, body)
		}
		return nil
	})
}
