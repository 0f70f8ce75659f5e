//go:build linux

package harness

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"
)

// GroupDevice is a device that a group test controls step by step. It acks only when the test asks it to.
type GroupDevice struct {
	T      *testing.T
	server *Server
	REST   *REST
	Conn   *websocket.Conn // nil unless it listens by WebSocket
	Acked  uint64          // for its hello

	Mu      sync.Mutex
	Entries map[string][]string // by group: messages and events, see describeEntry
	notices []string            // everything else about groups
	Seq     uint64              // the highest received
}

// GroupDevice returns a GroupDevice for the token. The device receives nothing until the test calls a method such as
// ByWebSocket.
func (s *Server) GroupDevice(t *testing.T, token string) *GroupDevice {
	c := s.Client(token)
	c.Base = s.URL("")
	return &GroupDevice{T: t, server: s, REST: c, Entries: map[string][]string{}}
}

// Listen calls the function receive in a goroutine, which runs until the test ends or the connection breaks.
func (d *GroupDevice) Listen(receive func(context.Context) error) {
	var running sync.WaitGroup
	running.Go(func() { d.T.Logf("stopped listening: %v", receive(d.T.Context())) })
	d.T.Cleanup(running.Wait)
}

// ByWebSocket connects, and returns once the backlog has arrived.
func (d *GroupDevice) ByWebSocket() *GroupDevice {
	d.T.Helper()
	conn, _, err := websocket.Dial(d.T.Context(), d.server.WS(), nil)
	if err != nil {
		d.T.Fatal(err)
	}
	conn.SetReadLimit(1 << 20)
	d.Conn = conn
	d.Write("%s", HelloText(d.REST.Token, d.Acked))
	d.Listen(func(ctx context.Context) error {
		defer conn.CloseNow()
		for {
			_, data, err := conn.Read(ctx)
			if err != nil {
				return err
			}
			for line := range strings.Lines(string(data)) {
				d.Receive(line)
			}
		}
	})
	d.Await("drained")
	return d
}

// ByEvents receives through a stream of server-sent events.
func (d *GroupDevice) ByEvents() *GroupDevice {
	d.T.Helper()
	direct := d.server.Client(d.REST.Token)
	d.Listen(func(ctx context.Context) error {
		return direct.Events(ctx, "", func(e Event) error {
			if e.Name != "" && e.Name != "close" {
				d.Receive(e.Data)
			}
			return nil
		})
	})
	d.Await("drained")
	return d
}

// ByPolling receives through long polls.
func (d *GroupDevice) ByPolling() *GroupDevice {
	direct := d.server.Client(d.REST.Token)
	d.Listen(func(ctx context.Context) error {
		for after := uint64(0); ; {
			// The poll waits longer than WaitTimeout, so the test passes only if a new entry wakes the poll.
			page, err := direct.Poll(ctx, after, "60s")
			if err != nil {
				return err
			}
			for _, m := range page.Messages {
				d.Receive(string(m))
			}
			after = page.Next
		}
	})
	return d
}

func (d *GroupDevice) parse(text string) (f Frame) {
	f.Text = text
	if err := json.Unmarshal([]byte(text), &f); err != nil {
		d.T.Errorf("frame %s: %v", text, err)
	}
	return f
}

// Receive records one frame as an entry or a notice.
func (d *GroupDevice) Receive(text string) {
	f := d.parse(text)
	d.Mu.Lock()
	defer d.Mu.Unlock()
	d.Seq = max(d.Seq, f.Seq())
	entry := func(group string) { d.Entries[group] = append(d.Entries[group], describeEntry(f)) }
	notice := func(format string, args ...any) { d.notices = append(d.notices, fmt.Sprintf(format, args...)) }
	switch {
	case f.Deliver != nil:
		entry(f.Deliver.Conversation.Group)
	case f.GroupEvent != nil:
		entry(f.GroupEvent.Group)
	case f.Receipt != nil:
		notice("%s delivered %d by %s", f.Receipt.Conversation.Group, f.Receipt.DeliveredUpTo, f.Receipt.By)
		notice("%s read %d by %s", f.Receipt.Conversation.Group, f.Receipt.ReadUpTo, f.Receipt.By)
	case f.Typing != nil:
		notice("%s typing %s", f.Typing.Conversation.Group, f.Typing.From.User)
	case f.Sent != nil:
		notice("%s sent %d", f.Sent.Conversation.Group, f.Sent.Order)
	case f.Error != nil:
		notice("error %s", f.Error.Code)
	case f.Drained != nil:
		notice("drained")
	}
}

// describeEntry gives "2 alice: hi" for a message, and "3 alice removed bob" for an event.
func describeEntry(f Frame) string {
	if m := f.Deliver; m != nil {
		return fmt.Sprintf("%d %s: %s", m.Order, m.From.User, m.Payload)
	}
	type change struct {
		Name    string
		Users   []string
		Members []struct{ User, Role string }
	}
	var parsed struct {
		GroupEvent struct {
			Order, By                                              string
			Created, Added, Removed, RoleChanged, Updated, Deleted *change
		}
	}
	if err := json.Unmarshal([]byte(f.Text), &parsed); err != nil {
		return err.Error()
	}
	e := parsed.GroupEvent
	words := []string{e.Order, e.By}
	if e.Created != nil {
		words = append(words, "created")
	}
	for name, c := range map[string]*change{"added": e.Added, "removed": e.Removed, "roleChanged": e.RoleChanged, "updated": e.Updated, "deleted": e.Deleted} {
		if c == nil {
			continue
		}
		words = append(append(words, name, c.Name), c.Users...)
		for _, m := range c.Members {
			words = append(words, m.User+"="+m.Role)
		}
	}
	return strings.Join(strings.Fields(strings.Join(words, " ")), " ")
}

// Expect waits until the device has received exactly these entries of a group.
func (d *GroupDevice) Expect(group string, want ...string) {
	d.T.Helper()
	Eventually(d.T, fmt.Sprintf("the device has %q", want), func() error {
		d.Mu.Lock()
		defer d.Mu.Unlock()
		if !slices.Equal(d.Entries[group], want) {
			return fmt.Errorf("it has %q", d.Entries[group])
		}
		return nil
	})
}

// Await waits for a notice.
func (d *GroupDevice) Await(format string, args ...any) {
	d.T.Helper()
	want := fmt.Sprintf(format, args...)
	Eventually(d.T, "the device is told: "+want, func() error {
		if told := d.Told(); !slices.Contains(told, want) {
			return fmt.Errorf("it was told %q", told)
		}
		return nil
	})
}

// Told returns the notices that the device has received so far.
func (d *GroupDevice) Told() []string {
	d.Mu.Lock()
	defer d.Mu.Unlock()
	return slices.Clone(d.notices)
}

// Write sends a frame over the WebSocket.
func (d *GroupDevice) Write(format string, args ...any) {
	d.T.Helper()
	if err := d.Conn.Write(d.T.Context(), websocket.MessageText, fmt.Appendf(nil, format, args...)); err != nil {
		d.T.Fatal(err)
	}
}

// Read marks a group's messages as read, up to the given order number.
func (d *GroupDevice) Read(group string, order uint64) {
	d.T.Helper()
	d.Write(`{"read":{"conversation":{"group":%q},"order":"%d"}}`, group, order)
}

// Ack acks all that the device has received.
func (d *GroupDevice) Ack() {
	d.T.Helper()
	d.Mu.Lock()
	seq := d.Seq
	d.Mu.Unlock()
	d.Do("POST /v1/messages/ack", fmt.Sprintf(`{"seq":"%d"}`, seq), nil)
}

// Try makes a REST call, such as "GET /v1/groups", and decodes the response into out.
func (d *GroupDevice) Try(call, body string, out any) error {
	method, path, _ := strings.Cut(call, " ")
	return d.REST.Call(d.T.Context(), method, path, body, out)
}

// Do makes a call that must succeed.
func (d *GroupDevice) Do(call, body string, out any) {
	d.T.Helper()
	if err := d.Try(call, body, out); err != nil {
		d.T.Fatalf("%s: %v", call, err)
	}
}

// Refused makes a call that must fail with the code.
func (d *GroupDevice) Refused(code, call, body string) {
	d.T.Helper()
	if err := d.Try(call, body, nil); ProblemCode(err) != code {
		d.T.Errorf("%s %s: got %v, want %s", call, body, err, code)
	}
}

// Create returns the id and the URL path of a new group. The path starts with a space, so that a caller can write
// "GET"+path.
func (d *GroupDevice) Create(members ...string) (id, path string) {
	d.T.Helper()
	var out struct{ Group string }
	d.Do("POST /v1/groups", JSON(map[string]any{"name": "Climbing", "members": members}), &out)
	return out.Group, " /v1/groups/" + out.Group
}

// GroupMessage returns the body of a send to a group.
func GroupMessage(group, text string) string {
	return fmt.Sprintf(`{"id":%q,"to":{"group":%q},"payload":%q}`, NewID(), group, base64.StdEncoding.EncodeToString([]byte(text)))
}

// Say sends a text to a group by REST.
func (d *GroupDevice) Say(group, text string) {
	d.T.Helper()
	d.Do("POST /v1/messages", GroupMessage(group, text), nil)
}

// Log returns the entries of a group's log that the device can read. It requests two entries per page.
func (d *GroupDevice) Log(group string) (got []string) {
	d.T.Helper()
	for page := (MessagePage{}); !page.End; {
		d.Do(fmt.Sprintf("GET /v1/groups/%s/messages?limit=2&after=%d", group, page.Next), "", &page)
		for _, m := range page.Messages {
			got = append(got, describeEntry(d.parse(string(m))))
		}
	}
	return got
}

// History checks that Log returns exactly these entries.
func (d *GroupDevice) History(group string, want ...string) {
	d.T.Helper()
	if got := d.Log(group); !slices.Equal(got, want) {
		d.T.Errorf("history: got %q, want %q", got, want)
	}
}

// Gets waits until the body of a GET contains the text. The body's JSON keys are sorted before the comparison.
func (d *GroupDevice) Gets(path, want string) {
	d.T.Helper()
	Eventually(d.T, "GET"+path+" has "+want, func() error {
		var out any
		if err := d.Try("GET"+path, "", &out); err != nil || !strings.Contains(JSON(out), want) {
			<-time.After(time.Second / 16) // a page counts as 4 of a device's 64 requests a second
			return fmt.Errorf("%.500s (%w)", JSON(out), err)
		}
		return nil
	})
}
