//go:build e2e

package e2e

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

// groupDevice is a device that a test of groups drives by hand. It acks only when told to.
type groupDevice struct {
	t      *testing.T
	server *server
	rest   *rest
	conn   *websocket.Conn // nil unless it listens by WebSocket
	acked  uint64          // for its hello

	mu      sync.Mutex
	entries map[string][]string // by group: messages and events, see describeEntry
	notices []string            // everything else about groups
	seq     uint64              // the highest received
}

func (s *server) groupDevice(t *testing.T, token string) *groupDevice {
	c := s.client(token)
	c.base = s.url("")
	return &groupDevice{t: t, server: s, rest: c, entries: map[string][]string{}}
}

// listen runs receive until the test ends or the connection breaks.
func (d *groupDevice) listen(receive func(context.Context) error) {
	var running sync.WaitGroup
	running.Go(func() { d.t.Logf("stopped listening: %v", receive(d.t.Context())) })
	d.t.Cleanup(running.Wait)
}

// byWebSocket connects, and returns once the backlog has arrived.
func (d *groupDevice) byWebSocket() *groupDevice {
	d.t.Helper()
	conn, _, err := websocket.Dial(d.t.Context(), d.server.ws(), nil)
	if err != nil {
		d.t.Fatal(err)
	}
	conn.SetReadLimit(1 << 20)
	d.conn = conn
	d.write("%s", helloText(d.rest.token, d.acked))
	d.listen(func(ctx context.Context) error {
		defer conn.CloseNow()
		for {
			_, data, err := conn.Read(ctx)
			if err != nil {
				return err
			}
			for line := range strings.Lines(string(data)) {
				d.receive(line)
			}
		}
	})
	d.await("drained")
	return d
}

func (d *groupDevice) byEvents() *groupDevice {
	d.t.Helper()
	direct := d.server.client(d.rest.token)
	d.listen(func(ctx context.Context) error {
		return direct.events(ctx, "", func(e event) error {
			if e.name != "" && e.name != "close" {
				d.receive(e.data)
			}
			return nil
		})
	})
	d.await("drained")
	return d
}

func (d *groupDevice) byPolling() *groupDevice {
	direct := d.server.client(d.rest.token)
	d.listen(func(ctx context.Context) error {
		for after := uint64(0); ; {
			// Longer than waitTimeout, so that only a wake-up can end it in time.
			page, err := direct.poll(ctx, after, "60s")
			if err != nil {
				return err
			}
			for _, m := range page.Messages {
				d.receive(string(m))
			}
			after = page.Next
		}
	})
	return d
}

func (d *groupDevice) parse(text string) (f frame) {
	f.text = text
	if err := json.Unmarshal([]byte(text), &f); err != nil {
		d.t.Errorf("frame %s: %v", text, err)
	}
	return f
}

func (d *groupDevice) receive(text string) {
	f := d.parse(text)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.seq = max(d.seq, f.seq())
	entry := func(group string) { d.entries[group] = append(d.entries[group], describeEntry(f)) }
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
func describeEntry(f frame) string {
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
	if err := json.Unmarshal([]byte(f.text), &parsed); err != nil {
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

// expect waits until the device has received exactly these entries of a group.
func (d *groupDevice) expect(group string, want ...string) {
	d.t.Helper()
	eventually(d.t, fmt.Sprintf("the device has %q", want), func() error {
		d.mu.Lock()
		defer d.mu.Unlock()
		if !slices.Equal(d.entries[group], want) {
			return fmt.Errorf("it has %q", d.entries[group])
		}
		return nil
	})
}

// await waits for a notice.
func (d *groupDevice) await(format string, args ...any) {
	d.t.Helper()
	want := fmt.Sprintf(format, args...)
	eventually(d.t, "the device is told: "+want, func() error {
		if told := d.told(); !slices.Contains(told, want) {
			return fmt.Errorf("it was told %q", told)
		}
		return nil
	})
}

func (d *groupDevice) told() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.notices)
}

func (d *groupDevice) write(format string, args ...any) {
	d.t.Helper()
	if err := d.conn.Write(d.t.Context(), websocket.MessageText, fmt.Appendf(nil, format, args...)); err != nil {
		d.t.Fatal(err)
	}
}

func (d *groupDevice) read(group string, order uint64) {
	d.t.Helper()
	d.write(`{"read":{"conversation":{"group":%q},"order":"%d"}}`, group, order)
}

// ack acks all that the device has received.
func (d *groupDevice) ack() {
	d.t.Helper()
	d.mu.Lock()
	seq := d.seq
	d.mu.Unlock()
	d.do("POST /v1/messages/ack", fmt.Sprintf(`{"seq":"%d"}`, seq), nil)
}

func (d *groupDevice) try(call, body string, out any) error {
	method, path, _ := strings.Cut(call, " ")
	return d.rest.call(d.t.Context(), method, path, body, out)
}

// do makes a call that must succeed.
func (d *groupDevice) do(call, body string, out any) {
	d.t.Helper()
	if err := d.try(call, body, out); err != nil {
		d.t.Fatalf("%s: %v", call, err)
	}
}

// refused makes a call that must fail with the code.
func (d *groupDevice) refused(code, call, body string) {
	d.t.Helper()
	if err := d.try(call, body, nil); problemCode(err) != code {
		d.t.Errorf("%s %s: got %v, want %s", call, body, err, code)
	}
}

// create returns the id of a new group, and its path after a space.
func (d *groupDevice) create(members ...string) (id, path string) {
	d.t.Helper()
	var out struct{ Group string }
	d.do("POST /v1/groups", compact(map[string]any{"name": "Climbing", "members": members}), &out)
	return out.Group, " /v1/groups/" + out.Group
}

func groupMessage(group, text string) string {
	return fmt.Sprintf(`{"id":%q,"to":{"group":%q},"payload":%q}`, newID(), group, base64.StdEncoding.EncodeToString([]byte(text)))
}

func (d *groupDevice) say(group, text string) {
	d.t.Helper()
	d.do("POST /v1/messages", groupMessage(group, text), nil)
}

// log returns what the device can read of a group's log, in pages of two.
func (d *groupDevice) log(group string) (got []string) {
	d.t.Helper()
	for page := (messagePage{}); !page.End; {
		d.do(fmt.Sprintf("GET /v1/groups/%s/messages?limit=2&after=%d", group, page.Next), "", &page)
		for _, m := range page.Messages {
			got = append(got, describeEntry(d.parse(string(m))))
		}
	}
	return got
}

func (d *groupDevice) history(group string, want ...string) {
	d.t.Helper()
	if got := d.log(group); !slices.Equal(got, want) {
		d.t.Errorf("history: got %q, want %q", got, want)
	}
}

// gets waits until a GET returns a body that, with sorted keys, holds the text.
func (d *groupDevice) gets(path, want string) {
	d.t.Helper()
	eventually(d.t, "GET"+path+" has "+want, func() error {
		var out any
		if err := d.try("GET"+path, "", &out); err != nil || !strings.Contains(compact(out), want) {
			<-time.After(time.Second / 16) // a page counts as 4 of a device's 64 requests a second
			return fmt.Errorf("%.500s (%w)", compact(out), err)
		}
		return nil
	})
}
