//go:build linux

package harness

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/coder/websocket"
)

// ChannelReader subscribes to one channel by WebSocket. It fails the test on a gap or a duplicate.
type ChannelReader struct {
	T            *testing.T
	Token, Group string
	Stall        sync.Mutex // held while the reader must not read

	mu    sync.Mutex
	Order uint64
	log   []string // "2 hi" for a post, and "subscribed", "removed", "deleted" or an error's code
}

// FollowChannel subscribes to a channel on the first server. Whenever the connection breaks, the reader connects to the
// next server, or to the last server again if no other is left.
func FollowChannel(t *testing.T, token, group string, servers ...*Server) *ChannelReader {
	t.Helper()
	r := &ChannelReader{T: t, Token: token, Group: group}
	var running sync.WaitGroup
	running.Go(func() {
		for i := 0; t.Context().Err() == nil; i++ {
			_ = r.Read(t.Context(), servers[min(i, len(servers)-1)])
			PauseBeforeRetry()
		}
	})
	t.Cleanup(running.Wait)
	Eventually(t, "subscribe is answered", func() error {
		if len(r.got()) == 0 {
			return fmt.Errorf("no frame of %s", group)
		}
		return nil
	})
	return r
}

// Read subscribes at one server, and reads until the connection ends.
func (r *ChannelReader) Read(ctx context.Context, s *Server) error {
	conn, _, err := websocket.Dial(ctx, s.WS(), nil)
	if err != nil {
		return err
	}
	defer conn.CloseNow()
	conn.SetReadLimit(1 << 20)
	err = conn.Write(ctx, websocket.MessageText, fmt.Appendf(nil, "%s\n"+`{"ref":7,"subscribe":{"group":%q,"after":"%d"}}`, HelloText(r.Token, 0), r.Group, r.Order))
	for err == nil {
		var data []byte
		_, data, err = conn.Read(ctx)
		r.Stall.Lock()
		for line := range strings.Lines(string(data)) {
			if err == nil {
				r.receive(line)
			}
		}
		r.Stall.Unlock()
	}
	return err
}

func (r *ChannelReader) receive(line string) {
	var f struct {
		Ref        uint32
		Post       *DeliverFrame
		Subscribed *struct {
			After uint64 `json:"after,string"`
		}
		Unsubscribed *struct{ Reason string }
		Error        *ErrorFrame
	}
	if err := json.Unmarshal([]byte(line), &f); err != nil {
		r.T.Errorf("frame %.200s: %v", line, err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case f.Post != nil:
		if r.Order++; f.Post.Order != r.Order {
			r.T.Errorf("got order %d, want %d", f.Post.Order, r.Order)
		}
		r.log = append(r.log, fmt.Sprintf("%d %.20s", f.Post.Order, f.Post.Payload))
	case f.Subscribed != nil && (r.Order == 0 || f.Subscribed.After != r.Order):
		r.Order, r.log = f.Subscribed.After, append(r.log, "subscribed")
	case f.Unsubscribed != nil:
		r.log = append(r.log, f.Unsubscribed.Reason)
	case f.Error != nil && f.Ref == 7:
		r.log = append(r.log, f.Error.Code)
	}
}

func (r *ChannelReader) got() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.log)
}

// Expect waits until the subscriber has received exactly these frames.
func (r *ChannelReader) Expect(want ...string) {
	r.T.Helper()
	Eventually(r.T, fmt.Sprintf("the subscriber has %d frames, up to %q", len(want), want[len(want)-1]), func() error {
		if got := r.got(); !slices.Equal(got, want) {
			same := 0
			for same < min(len(got), len(want)) && got[same] == want[same] {
				same++
			}
			return fmt.Errorf("after %d that match, it has %q", same, got[same:])
		}
		return nil
	})
}

// CreateChannel returns the id and the URL path of a new channel. The path starts with a space, so that a caller can
// write "GET"+path.
func (d *GroupDevice) CreateChannel(members ...string) (id, path string) {
	d.T.Helper()
	var out struct{ Group string }
	d.Do("POST /v1/groups", JSON(map[string]any{"type": "CHANNEL", "name": "News", "members": append([]string{}, members...)}), &out)
	return out.Group, " /v1/groups/" + out.Group
}
