//go:build linux

package harness

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"
)

// Stream is a stream of events that a test reads as they arrive.
type Stream struct {
	t      *testing.T
	Events chan Event
	end    chan error
	Stop   context.CancelFunc
}

// Stream opens a stream of server-sent events. If after is not empty, the stream resumes after that position.
func (s *Server) Stream(token, after string) *Stream {
	ctx, cancel := context.WithCancel(s.T.Context())
	st := &Stream{t: s.T, Events: make(chan Event, 64), end: make(chan error, 1), Stop: cancel}
	c := s.Client(token)
	go func() {
		st.end <- c.Events(ctx, after, func(e Event) error {
			select {
			case st.Events <- e:
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		})
		close(st.Events)
	}()
	s.T.Cleanup(cancel)
	return st
}

// Next returns the next event, which must have the name.
func (st *Stream) Next(name string) Event {
	st.t.Helper()
	select {
	case e, ok := <-st.Events:
		if !ok {
			st.t.Fatalf("the stream ended, instead of %s: %v", name, <-st.end)
		}
		if e.Name != name {
			st.t.Fatalf("got %+v, want %s", e, name)
		}
		return e
	case <-time.After(WaitTimeout):
		st.t.Fatalf("no %s came", name)
		return Event{}
	}
}

// Text returns the text of the next event, which must be a deliver.
func (st *Stream) Text() string {
	st.t.Helper()
	f, err := st.Next("deliver").Frame()
	if err != nil {
		st.t.Fatal(err)
	}
	return string(f.Deliver.Payload)
}

// Closed expects a close event with the code, and then the end of the stream.
func (st *Stream) Closed(code int) Event {
	st.t.Helper()
	e := st.Next("close")
	if c, err := e.Closing(); err != nil || c.Code != code {
		st.t.Fatalf("closed with %s, %v, want %d", e.Data, err, code)
	}
	if e, more := <-st.Events; more {
		st.t.Fatalf("%+v after the last event", e)
	}
	if err := <-st.end; !errors.Is(err, io.EOF) {
		st.t.Fatalf("the stream ended with %v", err)
	}
	return e
}

// Begun consumes the welcome and drained events.
func (st *Stream) Begun() *Stream {
	st.t.Helper()
	st.Next("welcome")
	st.Next("drained")
	return st
}
