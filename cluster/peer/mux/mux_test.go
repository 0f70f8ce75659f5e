package mux

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

func newTestMux(wake func()) (*Mux, *[]string) {
	m := New(wake, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	var got []string
	m.Handle(Relay, func(from string, payload []byte) error {
		got = append(got, from+" relay "+string(payload))
		return nil
	})
	m.Handle(Raft, func(from string, payload []byte) error {
		got = append(got, from+" raft "+string(payload))
		return nil
	})
	m.HandleLost(Relay, func(to string, messages [][]byte) { got = append(got, fmt.Sprintf("%s lost %q", to, messages)) })
	return m, &got
}

func messages(k Kind, texts ...string) (out [][]byte) {
	for _, t := range texts {
		out = append(out, append(NewMessage(k, len(t)), t...))
	}
	return out
}

func TestDispatchInOrder(t *testing.T) {
	woken := 0
	m, got := newTestMux(func() { woken++ })
	for _, step := range []func() error{
		func() error { return m.Receive(t.Context(), "b", messages(Relay, "1", "2")) },
		func() error { m.ReceiveUnreliable("c", messages(Raft, "3")); return nil },
		func() error {
			return m.Receive(t.Context(), "b", [][]byte{{byte(Heartbeat)}, {99}, {}, {byte(Relay), '4'}})
		},
		func() error { m.Lost("b", append(messages(Relay, "5"), messages(Raft, "6")...)); return nil },
	} {
		if err := step(); err != nil {
			t.Fatal(err)
		}
	}
	if woken != 1 || len(m.queue) == 0 {
		t.Errorf("woken %d times, %d queued", woken, len(m.queue))
	}
	m.Dispatch(always)
	if want := []string{"b relay 1", "b relay 2", "c raft 3", "b relay 4", `b lost ["5"]`}; !slices.Equal(*got, want) {
		t.Errorf("got %q, want %q", *got, want)
	}
	if len(m.queue) > 0 {
		t.Error("something waits")
	}
}

// Idle heartbeats do not wake the loop. The next message does, and is dispatched
// after them.
func TestIdleHeartbeatsDoNotWake(t *testing.T) {
	woken := 0
	m, got := newTestMux(func() { woken++ })
	m.Handle(RaftIdle, func(from string, payload []byte) error {
		*got = append(*got, from+" idle "+string(payload))
		return nil
	})
	for range 2 {
		m.ReceiveUnreliable("b", messages(RaftIdle, "1"))
		if woken != 0 || len(m.queue) == 0 {
			t.Errorf("woken %d times, %d queued", woken, len(m.queue))
		}
		m.ReceiveUnreliable("b", append(messages(RaftIdle, "2"), messages(Raft, "3")...))
		m.ReceiveUnreliable("b", messages(Raft, "4"))
		if woken != 1 {
			t.Errorf("woken %d times", woken)
		}
		m.Dispatch(always)
		if want := []string{"b idle 1", "b idle 2", "b raft 3", "b raft 4"}; !slices.Equal(*got, want) {
			t.Errorf("got %q, want %q", *got, want)
		}
		*got, woken = nil, 0
	}
}

// When the loop is behind, reliable senders block and unreliable messages are
// dropped.
func TestQueueIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, got := newTestMux(func() {})
		big := make([]byte, limits.PeerQueueBytes)
		big[0] = byte(Relay)
		if err := m.Receive(t.Context(), "b", [][]byte{big}); err != nil {
			t.Fatal(err)
		}
		m.ReceiveUnreliable("c", messages(Raft, "dropped"))
		taken := make(chan error, 1)
		go func() { taken <- m.Receive(t.Context(), "b", messages(Relay, "after")) }()
		given, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := m.Receive(given, "c", messages(Relay, "given up")); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("not held back: %v", err)
		}
		select {
		case err := <-taken:
			t.Errorf("not held back: %v", err)
		default:
		}
		m.Dispatch(always)
		if err := <-taken; err != nil {
			t.Error(err)
		}
		m.Dispatch(always)
		if n := len(*got); n != 2 || (*got)[1] != "b relay after" {
			t.Errorf("%d got", n)
		}
		if err := m.Receive(t.Context(), "b", [][]byte{big}); err != nil {
			t.Fatal(err)
		}
		go func() { taken <- m.Receive(t.Context(), "b", messages(Relay, "too late")) }()
		synctest.Wait()
		m.Close()
		if err := <-taken; !errors.Is(err, errClosed) {
			t.Errorf("taken after the end: %v", err)
		}
	})
}

func always() bool { return true }

// Raft goes on behind a backlog, which keeps its order and counts towards the queue's limit.
func TestRaftOvertakesABacklog(t *testing.T) {
	m, got := newTestMux(func() {})
	m.HandleExit(func(node string) { *got = append(*got, node+" exited") })
	unknown := make([]byte, limits.PeerQueueBytes)
	if err := m.Receive(t.Context(), "b", append(messages(Relay, "1", "2"), unknown)); err != nil {
		t.Fatal(err)
	}
	m.Exited("b")
	first := func() bool { return len(*got) == 0 }
	m.Dispatch(first)
	m.ReceiveUnreliable("c", messages(Raft, "3"))
	m.Dispatch(first)
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if err := m.Receive(ctx, "c", messages(Relay, "4")); err == nil || !m.Pending() {
		t.Error("the backlog does not hold senders back")
	}
	if m.Backlog().Items == 0 {
		t.Error("the backlog is not reported")
	}
	m.Dispatch(always)
	if want := []string{"b relay 1", "c raft 3", "b relay 2", "b exited"}; !slices.Equal(*got, want) || m.Pending() || m.behind != 0 {
		t.Errorf("got %q with %d bytes left, want %q", *got, m.behind, want)
	}
}
