//go:build e2e

package e2e

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/google/uuid"
)

// Bob is slow to read his backlog, which would fit into the kernel's buffers. The answer to his
// own send does not wait behind it.
func TestAnswerOvertakesBacklog(t *testing.T) {
	t.Parallel()
	const backlog = 40
	s := startServer(t)
	tokens := s.people(1, "alice", "bob", "carol")
	for range backlog {
		s.client(tokens["alice/1"]).send(t, "bob", strings.Repeat("x", 20_000))
	}

	ctx, cancel := context.WithTimeout(t.Context(), 25*time.Second) // the server waits longer for a pong
	defer cancel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	conn, _, err := websocket.Dial(ctx, s.ws(), nil)
	check(err)
	defer conn.CloseNow()
	conn.SetReadLimit(-1)
	delivered, beforeAnswer := 0, backlog
	readUpTo := func(n int) {
		for delivered < n {
			_, message, err := conn.Read(ctx)
			check(err)
			frames, err := parseFrames(string(message))
			check(err)
			for _, f := range frames {
				if f.Deliver != nil {
					delivered++
				} else if f.Sent != nil {
					beforeAnswer = delivered
				}
			}
		}
	}

	check(conn.Write(ctx, websocket.MessageText, []byte(helloText(tokens["bob/1"], 0))))
	readUpTo(1)
	check(conn.Write(ctx, websocket.MessageText, []byte(sendText(2, uuid.NewString(), "carol", "hi"))))
	eventually(t, "carol has the message", func() error {
		if len(s.conversations(tokens["carol/1"])) == 0 {
			return errors.New("she has no conversation")
		}
		return nil
	})
	readUpTo(backlog)
	if beforeAnswer > 8 {
		t.Errorf("sent came after %d of %d messages", beforeAnswer, backlog)
	}
}
