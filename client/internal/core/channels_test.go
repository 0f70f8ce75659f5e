package core

import (
	"fmt"
	"slices"
	"testing"
	"time"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// follower is a connected machine that subscribes to g_1.
type follower struct {
	*player
	frames []string // its subscribe and unsubscribe frames
	ref    uint32
	got    []uint64
}

func newFollower(t *testing.T) *follower {
	f := &follower{player: &player{t: t, now: epoch, records: map[string][]byte{}, cfg: Config{Backoff: time.Second, MaxBackoff: time.Second}}}
	for _, command := range []string{"linked", "open", "dialled", "welcome"} {
		f.command([]string{command})
	}
	f.give(Subscribe{Group: "g_1"})
	return f
}

// give reports whether the machine delivered an event.
func (f *follower) give(in Input) (delivered bool) {
	for _, e := range f.m.Step(f.now, 0, in) {
		switch e := e.(type) {
		case SendFrame:
			if s := e.Frame.GetSubscribe(); s != nil {
				f.frames, f.ref = append(f.frames, fmt.Sprint("after ", s.GetAfter())), e.Frame.GetRef()
			} else if e.Frame.GetUnsubscribe() != nil {
				f.frames = append(f.frames, "unsubscribe")
			}
		case Deliver:
			if p, ok := e.Event.(*clientpb.Post); ok {
				f.got = append(f.got, p.GetOrder())
			}
			delivered = true
		}
	}
	return delivered
}

func (f *follower) hear(frame *clientpb.ServerFrame) {
	f.give(Frames{Conn: f.conn, Frames: []*clientpb.ServerFrame{frame}})
}

func (f *follower) subscribed(ref uint32, after uint64) {
	f.hear(&clientpb.ServerFrame{Ref: ref, Body: &clientpb.ServerFrame_Subscribed{Subscribed: &clientpb.Subscribed{Group: "g_1", After: after}}})
}

func (f *follower) posts(first, last uint64) {
	for order := first; order <= last; order++ {
		f.hear(&clientpb.ServerFrame{Body: &clientpb.ServerFrame_Post{Post: &clientpb.Post{Group: "g_1", Order: order}}})
	}
}

func (f *follower) expect(last int, frames ...string) {
	f.t.Helper()
	for f.give(Fetch{}) {
		continue
	}
	f.give(Unfetch{})
	for i, order := range f.got {
		if order != uint64(i+1) {
			f.t.Fatalf("post %d has order %d", i+1, order)
		}
	}
	if len(f.got) != last || !slices.Equal(f.frames, frames) {
		f.t.Fatalf("%d posts and frames %q, want %d and %q", len(f.got), f.frames, last, frames)
	}
	f.frames = nil
}

// Frames of the paused subscription are still on their way when it is renewed.
func TestSlowApplicationPausesAChannel(t *testing.T) {
	f := newFollower(t)
	f.subscribed(f.ref, 0)
	f.posts(1, InboxHigh+5)
	f.expect(InboxHigh, "after 0", "unsubscribe", fmt.Sprint("after ", InboxHigh))
	f.subscribed(0, InboxHigh+6)
	f.posts(InboxHigh+7, InboxHigh+8)
	f.subscribed(f.ref, InboxHigh)
	f.posts(InboxHigh+1, InboxHigh+8)
	f.expect(InboxHigh + 8)
}

func TestSubscribeIsRepeatedAfterATemporaryRefusal(t *testing.T) {
	f, retryable := newFollower(t), true
	f.hear(&clientpb.ServerFrame{Ref: f.ref, Body: &clientpb.ServerFrame_Error{Error: &clientpb.Error{Code: "rate_limited", Retryable: &retryable}}})
	f.now = f.m.Next()
	f.give(Tick{})
	f.subscribed(f.ref, 0)
	f.posts(1, 2)
	f.expect(2, "after 0", "after 0")
	f.posts(3, 3)
	f.give(Unsubscribe{Group: "g_1"})
	f.expect(2, "unsubscribe")
}
