package peer

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	peerpb "github.com/rookery-im/rookery/proto/rookery/peer/v1"
)

// A replaced stream delivers nothing more.
func TestReplacedStreamDeliversNothing(t *testing.T) {
	e := newRecorder()
	s := &source{}
	greeting := &peerpb.Greeting{Incarnation: 1, Series: 1}
	up := &peerpb.Up{Frames: []*peerpb.Frame{{Number: 1, Body: body(0)}}}
	ctx, cancel := context.WithCancel(t.Context())
	old, _, err := s.begin(ctx, cancel, greeting)
	if err != nil {
		t.Fatal(err)
	}
	now, _, err := s.begin(t.Context(), func() {}, greeting)
	if err != nil {
		t.Fatal(err)
	}
	if ctx.Err() == nil {
		t.Error("the replaced stream is not notified")
	}
	if _, err := s.take(t.Context(), e, "x", old, up); !errors.Is(err, errReplaced) {
		t.Errorf("the old stream: %v", err)
	}
	if received, err := s.take(t.Context(), e, "x", now, up); err != nil || received != 1 || len(e.got) != 1 {
		t.Errorf("the new stream: %d, %v, received %v", received, err, e.got)
	}
}

// sink is a stream that counts what goes back.
type sink struct {
	grpc.ServerStream
	sent []uint64
}

func (s *sink) SendMsg(m any) error {
	s.sent = append(s.sent, m.(*peerpb.Down).GetReceived())
	return nil
}

// Heartbeats come at the requested interval, with or without traffic.
func TestHeartbeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		s := &sink{}
		go newDownstream(s, 3).run(ctx, heartbeat(&peerpb.Greeting{Heartbeat: 500}))
		time.Sleep(1600 * time.Millisecond)
		cancel()
		synctest.Wait()
		if len(s.sent) != 3 || s.sent[0] != 3 {
			t.Errorf("sent %v", s.sent)
		}
	})
	if got := heartbeat(&peerpb.Greeting{}); got != minSilence {
		t.Errorf("nothing asked for: %v", got)
	}
}

// Frames that arrive close together are acknowledged once, and unreliable messages not
// at all.
func TestAcknowledgementsWaitForEachOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		s := &sink{}
		d := newDownstream(s, 3)
		go d.run(ctx, time.Minute)
		d.acked(3) // unreliable messages arrived
		time.Sleep(time.Second)
		synctest.Wait()
		if len(s.sent) != 0 {
			t.Errorf("nothing was received, but it sent %v", s.sent)
		}
		for n := range uint64(50) {
			d.acked(4 + n)
			time.Sleep(frameAckInterval / 10)
		}
		time.Sleep(frameAckInterval)
		synctest.Wait() // the last acknowledgement may be due at this very moment
		if n := len(s.sent); n < 5 || n > 6 || s.sent[n-1] != 53 {
			t.Errorf("sent %v", s.sent)
		}
		cancel()
		synctest.Wait()
	})
}
