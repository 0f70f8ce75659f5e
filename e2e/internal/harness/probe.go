//go:build linux

package harness

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/coder/websocket"
)

// Probe is a simple synchronous client.
type Probe struct {
	t    *testing.T
	Conn *websocket.Conn
}

// OpenProbe connects, and waits for the welcome.
func OpenProbe(t *testing.T, ctx context.Context, s *Server, token string) *Probe {
	t.Helper()
	conn, _, err := websocket.Dial(ctx, s.WS(), &websocket.DialOptions{Subprotocols: []string{"rookery.v1.json"}})
	if err != nil {
		t.Fatal(err)
	}
	p := &Probe{t: t, Conn: conn}
	p.Say(ctx, HelloText(token, 0))
	p.Until(ctx, func(f Frame) bool { return f.Welcome != nil })
	return p
}

// Say sends one WebSocket message.
func (p *Probe) Say(ctx context.Context, text string) {
	p.t.Helper()
	if err := p.Conn.Write(ctx, websocket.MessageText, []byte(text)); err != nil {
		p.t.Fatal(err)
	}
}

// Until reads frames until one matches.
func (p *Probe) Until(ctx context.Context, is func(Frame) bool) {
	p.t.Helper()
	for {
		frames, err := p.read(ctx)
		if err != nil {
			p.t.Fatal(err)
		}
		if slices.ContainsFunc(frames, is) {
			return
		}
	}
}

func (p *Probe) read(ctx context.Context) ([]Frame, error) {
	_, data, err := p.Conn.Read(ctx)
	if err != nil {
		return nil, err
	}
	return ParseFrames(string(data))
}

// RefusedUntilClosed sends messages one at a time, at most ten per second, until the node closes the connection. The
// test fails if the node accepts any message. The results are the latency of the first response and the WebSocket close
// code.
func (p *Probe) RefusedUntilClosed(ctx context.Context) (first time.Duration, code websocket.StatusCode) {
	p.t.Helper()
	pace := time.NewTicker(100 * time.Millisecond)
	defer pace.Stop()
	for ref := 2; ; ref++ {
		sentAt := time.Now()
		err := p.Conn.Write(ctx, websocket.MessageText, []byte(SendText(ref, NewID(), "probed", "still there?")))
		for answered := false; err == nil && !answered; {
			var frames []Frame
			frames, err = p.read(ctx)
			for _, f := range frames {
				if f.Sent != nil {
					p.t.Errorf("a minority accepted a message: %s", f.Text)
				}
				answered = answered || f.Sent != nil || f.Error != nil
			}
		}
		if ref == 2 {
			first = time.Since(sentAt)
		}
		if err != nil {
			return first, websocket.CloseStatus(err)
		}
		<-pace.C
	}
}

// AcceptsAny sends a message to each user, and reports whether one is accepted.
func (p *Probe) AcceptsAny(ctx context.Context, users []string) bool {
	for _, user := range users {
		if p.Conn.Write(ctx, websocket.MessageText, []byte(SendText(2, NewID(), user, "still here"))) != nil {
			return false
		}
	}
	for open := len(users); open > 0; {
		frames, err := p.read(ctx)
		if err != nil {
			return false
		}
		if slices.ContainsFunc(frames, func(f Frame) bool { return f.Sent != nil }) {
			return true
		}
		open -= len(slices.DeleteFunc(frames, func(f Frame) bool { return f.Error == nil }))
	}
	return false
}
