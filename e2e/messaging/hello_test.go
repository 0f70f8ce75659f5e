//go:build linux

package messaging

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/google/uuid"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// A client may send before it receives the welcome. After a restart no token is cached, so a worker is still checking
// the hello when the next message starts to arrive. The size limit for a hello must not apply to that message.
func TestLargeSendRightAfterHello(t *testing.T) {
	t.Parallel()
	const devices = 8
	s := harness.StartServer(t)
	tokens := s.People(devices, "alice")
	s.People(1, "bob")
	s.Stop()
	s.Restart()

	for device := 1; device <= devices; device++ {
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		err := sendWithHello(ctx, s.WS(), tokens[fmt.Sprint("alice/", device)], strings.Repeat("x", 60_000))
		cancel()
		if err != nil {
			t.Errorf("device %d: %v", device, err)
		}
	}
}

// sendWithHello writes a hello and a message for Bob without waiting in between, and then waits for the "sent" frame.
func sendWithHello(ctx context.Context, url, token, text string) error {
	messages := []string{harness.HelloText(token, 0), harness.SendText(2, uuid.NewString(), "bob", text)}
	conn, _, err := websocket.Dial(ctx, url, nil)
	if err != nil {
		return err
	}
	defer conn.CloseNow()
	conn.SetReadLimit(-1)

	for _, message := range messages {
		if err := conn.Write(ctx, websocket.MessageText, []byte(message)); err != nil {
			return err
		}
	}

	for {
		_, message, err := conn.Read(ctx)
		if err != nil {
			return err
		}
		frames, err := harness.ParseFrames(string(message))
		if err != nil {
			return err
		}
		for _, f := range frames {
			if f.Sent != nil {
				return nil
			}
		}
	}
}
