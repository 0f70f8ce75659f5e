//go:build linux

package traffic

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// AwaitEnd waits until the process exits by itself, and checks its exit code and logged reason.
func (d *Director) AwaitEnd(s *harness.Server, code int, why string) {
	d.T.Helper()
	harness.Within(d.T, harness.MoveTimeout, "the process ends", func() error {
		if s.Alive() {
			return errors.New("still running")
		}
		return nil
	})
	if output := s.LogTail(); s.Process.ProcessState.ExitCode() != code || !strings.Contains(output, why) {
		d.T.Errorf("the process ended with %v and logged %q; want exit code %d and: %s", s.Process.ProcessState, output, code, why)
	}
}

// AcceptedEverywhere waits until every shard has accepted a message sent through s.
func (d *Director) AcceptedEverywhere(every *Everywhere, s *harness.Server) {
	d.T.Helper()
	ctx, cancel := context.WithTimeout(d.T.Context(), harness.WaitTimeout)
	defer cancel()
	if err := every.accepted(ctx, s); err != nil {
		d.T.Fatal(err)
	}
}

// Everywhere is a set of users that covers all shards, and one sender who writes to each of them.
type Everywhere struct {
	Users  []string
	Tokens map[string]string
	Took   map[string][]time.Duration
}

// CastEverywhere creates so many users that almost every shard has at least one user.
func CastEverywhere(c *harness.Cluster) *Everywhere {
	e := &Everywhere{Took: map[string][]time.Duration{}}
	for i := range 400 {
		e.Users = append(e.Users, fmt.Sprintf("every%d", i))
	}
	c.People(1, e.Users...)
	e.Tokens = c.People(1, "writer")
	return e
}

// Recover waits until every shard has accepted a message sent through s, and records the time.
func (e *Everywhere) Recover(t *testing.T, how string, began time.Time, s *harness.Server) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), harness.WaitTimeout)
	defer cancel()
	if err := e.accepted(ctx, s); err != nil {
		t.Fatal(err)
	}
	took := time.Since(began).Round(time.Millisecond)
	e.Took[how] = append(e.Took[how], took)
	t.Logf("every shard accepted %v after %s", took, how)
}

// Report logs how long the recoveries took.
func (e *Everywhere) Report(t *testing.T) {
	t.Helper()
	for how, took := range e.Took {
		slices.Sort(took)
		t.Logf("every shard accepted again after %s: median of %d %v, longest %v", how, len(took), took[len(took)/2], took[len(took)-1])
	}
}

// accepted sends a message to each user through s, and retries until all are accepted.
func (e *Everywhere) accepted(ctx context.Context, s *harness.Server) error {
	open := map[string]string{} // user by message
	for _, u := range e.Users {
		open[harness.NewID()] = u
	}
	var last error
	for len(open) > 0 {
		err := e.write(ctx, s, open)
		if ctx.Err() != nil {
			return fmt.Errorf("%d of %d users cannot be written to: %w; before that: %w", len(open), len(e.Users), err, last)
		}
		last = err
		harness.PauseBeforeRetry()
	}
	return nil
}

// write sends messages on one connection. The parameter open maps the id of each message to its recipient, and write
// deletes an entry when the server accepts the message. It returns when the map is empty or the connection ends.
func (e *Everywhere) write(ctx context.Context, s *harness.Server, open map[string]string) error {
	conn, _, err := websocket.Dial(ctx, s.WS(), &websocket.DialOptions{Subprotocols: []string{"rookery.v1.json"}})
	if err != nil {
		return err
	}
	defer conn.CloseNow()
	conn.SetReadLimit(1 << 20) // all the errors may arrive in one message
	text := harness.HelloText(e.Tokens["writer/1"], 0)
	for id, user := range open {
		text += "\n" + harness.SendText(2, id, user, "all well?")
	}
	for {
		if err := conn.Write(ctx, websocket.MessageText, []byte(text)); err != nil {
			return err
		}
		text = ""
		for text == "" {
			_, data, err := conn.Read(ctx)
			if err != nil {
				return err
			}
			frames, err := harness.ParseFrames(string(data))
			if err != nil {
				return err
			}
			for _, f := range frames {
				switch {
				case f.Sent != nil:
					delete(open, f.Sent.ID)
				case f.Error != nil && f.Error.ID == "":
					return errors.New(f.Text) // the hello was refused
				case f.Error != nil && f.Error.Retryable:
					text += harness.SendText(2, f.Error.ID, open[f.Error.ID], "all well?") + "\n"
				case f.Error != nil:
					return errors.New(f.Text)
				}
			}
			if len(open) == 0 {
				return nil
			}
		}
		harness.PauseBeforeRetry()
	}
}

// PauseNode stops a node's process with SIGSTOP.
func (d *Director) PauseNode(s *harness.Server) { d.SignalNode(s, syscall.SIGSTOP) }

// ResumeNode continues a paused node.
func (d *Director) ResumeNode(s *harness.Server) { d.SignalNode(s, syscall.SIGCONT) }

// SignalNode sends a signal to a node's process.
func (d *Director) SignalNode(s *harness.Server, sig syscall.Signal) {
	d.T.Helper()
	if err := s.Process.Process.Signal(sig); err != nil {
		d.T.Fatal(err)
	}
}
