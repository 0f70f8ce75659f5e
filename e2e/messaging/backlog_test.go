//go:build linux

package messaging

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/google/uuid"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// Bob is slow to read his backlog, which would fit into the kernel's buffers. The answer to his
// own send does not wait behind it.
func TestAnswerOvertakesBacklog(t *testing.T) {
	t.Parallel()
	const backlog = 40
	s := harness.StartServer(t)
	tokens := s.People(1, "alice", "bob", "carol")
	for range backlog {
		s.Client(tokens["alice/1"]).Send(t, "bob", strings.Repeat("x", 20_000))
	}

	ctx, cancel := context.WithTimeout(t.Context(), 25*time.Second) // the server waits longer for a pong
	defer cancel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	conn, _, err := websocket.Dial(ctx, s.WS(), nil)
	check(err)
	defer conn.CloseNow()
	conn.SetReadLimit(-1)
	delivered, beforeAnswer := 0, backlog
	readUpTo := func(n int) {
		for delivered < n {
			_, message, err := conn.Read(ctx)
			check(err)
			frames, err := harness.ParseFrames(string(message))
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

	check(conn.Write(ctx, websocket.MessageText, []byte(harness.HelloText(tokens["bob/1"], 0))))
	readUpTo(1)
	check(conn.Write(ctx, websocket.MessageText, []byte(harness.SendText(2, uuid.NewString(), "carol", "hi"))))
	harness.Eventually(t, "carol has the message", func() error {
		if len(listConversations(s, tokens["carol/1"])) == 0 {
			return errors.New("she has no conversation")
		}
		return nil
	})
	readUpTo(backlog)
	if beforeAnswer > 8 {
		t.Errorf("sent came after %d of %d messages", beforeAnswer, backlog)
	}
}
