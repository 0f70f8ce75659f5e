//go:build linux

package harness

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/rookery-im/rookery/e2e/history"
)

// SayHello connects as a browser does, with the token in hello, and returns the first message.
func SayHello(t *testing.T, address, token string, options *websocket.DialOptions) (*websocket.Conn, string, error) {
	t.Helper()
	conn, _, err := websocket.Dial(t.Context(), address, options)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.CloseNow() })
	if err := conn.Write(t.Context(), websocket.MessageText, []byte(HelloText(token, 0))); err != nil {
		t.Fatal(err)
	}
	_, data, err := conn.Read(t.Context())
	return conn, string(data), err
}

// Listener is a WebSocket session that a test reads frame by frame.
type Listener struct {
	t      *testing.T
	Conn   *websocket.Conn
	frames []Frame
}

// Listener opens a session with the token.
func (s *Server) Listener(token string) *Listener {
	s.T.Helper()
	conn, _, err := s.Hello(token)
	if err != nil {
		s.T.Fatal(err)
	}
	return &Listener{t: s.T, Conn: conn}
}

// Write sends one WebSocket message.
func (l *Listener) Write(text string) {
	l.t.Helper()
	if err := l.Conn.Write(l.t.Context(), websocket.MessageText, []byte(text)); err != nil {
		l.t.Fatal(err)
	}
}

// Next skips to the next frame of a kind, such as "presence".
func (l *Listener) Next(kind string) (Frame, error) {
	ctx, cancel := context.WithTimeout(l.t.Context(), 20*time.Second)
	defer cancel()
	for {
		for len(l.frames) > 0 {
			f := l.frames[0]
			if l.frames = l.frames[1:]; strings.Contains(f.Text, `"`+kind+`":`) {
				return f, nil
			}
		}
		_, data, err := l.Conn.Read(ctx)
		if err == nil {
			l.frames, err = ParseFrames(string(data))
		}
		if err != nil {
			return Frame{}, err
		}
	}
}

// Expect is Next, and fails the test on an error.
func (l *Listener) Expect(kind string) Frame {
	l.t.Helper()
	f, err := l.Next(kind)
	if err != nil {
		l.t.Fatalf("waiting for %s: %v", kind, err)
	}
	return f
}

// ExpectPresence checks the next presence frame, which must have no lastSeen.
func (l *Listener) ExpectPresence(online bool) {
	l.t.Helper()
	if f := l.Expect("presence"); f.Presence.Online != online || f.Presence.LastSeen != "" {
		l.t.Fatalf("%s, want online %t and no lastSeen", f.Text, online)
	}
}

// Tell sends a message, which the recipient acks, and returns the sender's receipt.
func (l *Listener) Tell(to *Listener, user string) *ReceiptFrame {
	l.t.Helper()
	l.Write(SendText(1, NewID(), user, "hi"))
	to.Write(AckText(2, to.Expect("deliver").Deliver.Seq))
	return l.Expect("receipt").Receipt
}

// SendTwoToEach sends two messages to each recipient in one write, and checks the order numbers that the server assigns.
func SendTwoToEach(ctx context.Context, conn *websocket.Conn, recipients []string, order uint64) error {
	ctx, cancel := context.WithTimeout(ctx, WaitTimeout)
	defer cancel()
	open := map[string]uint64{}
	var lines []string
	for i := range uint64(2) {
		for _, to := range recipients {
			id := NewID()
			open[id], lines = order+i, append(lines, SendText(2, id, to, "hello"))
			if history.IsGroup(to) {
				open[id]++ // its creation is the first entry
			}
		}
	}
	if err := conn.Write(ctx, websocket.MessageText, []byte(strings.Join(lines, "\n"))); err != nil {
		return err
	}
	for len(open) > 0 {
		_, data, err := conn.Read(ctx)
		if err != nil {
			return err
		}
		frames, err := ParseFrames(string(data))
		if err != nil {
			return err
		}
		for _, f := range frames {
			if f.Error != nil || f.Sent != nil && f.Sent.Order != open[f.Sent.ID] {
				return fmt.Errorf("at order %d: %s", order, f.Text)
			}
			if f.Sent != nil {
				delete(open, f.Sent.ID)
			}
		}
	}
	return nil
}

// WaitingIDs returns the ids of all messages in the device's mailbox, and the last seq.
func WaitingIDs(t *testing.T, device *REST) (ids []string, last uint64) {
	t.Helper()
	for end := false; !end; {
		page, err := device.Poll(t.Context(), last, "0s")
		if err != nil {
			t.Fatal(err)
		}
		frames, err := page.Frames()
		if err != nil {
			t.Fatal(err)
		}
		for i := range frames {
			if m := frames[i].Deliver; m != nil {
				ids = append(ids, m.ID)
			}
		}
		if end = page.End; !end && page.Next <= last {
			t.Fatalf("the page after %d makes no progress, but is not the last", last)
		}
		last = page.Next
	}
	return ids, last
}

// Hello connects with a token. It returns the welcome, or an error with the close code and reason.
func (s *Server) Hello(token string) (*websocket.Conn, *WelcomeFrame, error) {
	s.T.Helper()
	ctx, cancel := context.WithTimeout(s.T.Context(), 20*time.Second)
	defer cancel()
	conn, _, err := websocket.Dial(ctx, s.WS(), &websocket.DialOptions{Subprotocols: []string{"rookery.v1.json"}})
	if err != nil {
		return nil, nil, err
	}
	s.T.Cleanup(func() { conn.CloseNow() })
	if err := conn.Write(ctx, websocket.MessageText, []byte(HelloText(token, 0))); err != nil {
		return nil, nil, err
	}
	_, text, err := conn.Read(ctx)
	if err != nil {
		return nil, nil, err
	}
	line, _, _ := strings.Cut(string(text), "\n")
	var f Frame
	if err := json.Unmarshal([]byte(line), &f); err != nil || f.Welcome == nil {
		return nil, nil, fmt.Errorf("instead of welcome: %s", line)
	}
	return conn, f.Welcome, nil
}

// ExpectClosed checks that err is a WebSocket close with the code and the reason.
func ExpectClosed(t *testing.T, what string, err error, code websocket.StatusCode, reason string) {
	t.Helper()
	var with websocket.CloseError
	if !errors.As(err, &with) || with.Code != code || !strings.Contains(with.Reason, reason) {
		t.Errorf("%s: %v, want %d %q", what, err, code, reason)
	}
}
