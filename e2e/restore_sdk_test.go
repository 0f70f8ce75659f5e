//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/rookery-im/rookery/client"
)

// sdkDevice is a program with the Go SDK that runs now and then.
type sdkDevice struct {
	t       *testing.T
	config  client.Config
	store   string
	shown   []string
	receipt map[client.Conversation]*client.Receipt // the last
}

func newSDKDevice(t *testing.T, s *server, user string) *sdkDevice {
	d := &sdkDevice{t: t, store: filepath.Join(t.TempDir(), "store"), receipt: map[client.Conversation]*client.Receipt{}}
	d.config = client.Config{URL: "http://" + s.address, User: user, Password: password}
	(&director{t: t, server: s}).post("/v1/users", map[string]any{"user": user, "name": user, "password": password})
	d.run(nil, nil)
	return d
}

// run opens the client, acts, and takes events until the condition holds.
func (d *sdkDevice) run(act func(context.Context, *client.Client) error, until func() bool) {
	d.t.Helper()
	must := func(err error) {
		d.t.Helper()
		if err != nil {
			d.t.Fatalf("%s: %v; it was shown %q", d.config.User, err, d.shown)
		}
	}
	ctx, cancel := context.WithTimeout(d.t.Context(), waitTimeout)
	defer cancel()
	store, err := client.OpenFileStore(d.store)
	must(err)
	defer store.Close()
	d.config.Store = store
	c, err := client.Open(ctx, d.config)
	must(err)
	defer c.Close()
	if act != nil {
		must(act(ctx, c))
	}
	for until != nil && !until() {
		e, err := c.Next(ctx)
		must(err)
		switch e := e.(type) {
		case *client.Message:
			d.shown = append(d.shown, string(e.Payload))
		case *client.Receipt:
			d.receipt[e.Conversation] = e
		}
	}
	must(c.Ack(ctx))
}

// say sends texts to a conversation, and returns the last order.
func (d *sdkDevice) say(to client.Conversation, texts ...string) (order uint64) {
	d.t.Helper()
	d.run(func(ctx context.Context, c *client.Client) error {
		for _, text := range texts {
			sent, err := c.Send(ctx, client.Draft{To: to, Payload: []byte(text)})
			if order = sent.Order; err != nil {
				return err
			}
		}
		return nil
	}, nil)
	return order
}

func (d *sdkDevice) awaitText(text string) {
	d.t.Helper()
	d.run(nil, func() bool { return slices.Contains(d.shown, text) })
}

func (d *sdkDevice) awaitReceipt(c client.Conversation, order uint64) []client.OrderRange {
	d.t.Helper()
	d.run(nil, func() bool { return d.receipt[c] != nil && d.receipt[c].DeliveredUpTo >= order })
	return d.receipt[c].Undelivered
}

// The SDK shows a long group backlog once, and only the message that never arrived is undelivered.
// A newer backup, restored afterwards, then brings that message.
func TestSDKOutlivesRestores(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--shards", "2", "--rate-sends", "1000/1000")
	alice, bob := newSDKDevice(t, s, "alice"), newSDKDevice(t, s, "bob")
	direct, group := client.Conversation{User: "bob"}, client.Conversation{}
	alice.run(func(ctx context.Context, c *client.Client) error {
		g, _, err := c.CreateGroup(ctx, client.GroupDraft{Name: "all", Members: []string{"bob"}})
		group.Group = g.ID
		return err
	}, nil)
	var want []string
	for i := range 300 { // more than the SDK's remembered ids
		want = append(want, fmt.Sprint(i))
	}
	alice.say(group, want...)
	older, newer := t.TempDir(), t.TempDir()
	s.ctl("backup", "--to", older)

	conversations := []client.Conversation{direct, group}
	// round delivers one message in each conversation, and returns its order and what the receipt excepts.
	round := func(text string) (orders []uint64, undelivered [][]client.OrderRange) {
		for _, c := range conversations {
			order := alice.say(c, text+c.User)
			bob.awaitText(text + c.User)
			want, orders, undelivered = append(want, text+c.User), append(orders, order), append(undelivered, alice.awaitReceipt(c, order))
		}
		return orders, undelivered
	}
	bob.awaitText("299")
	arrived, _ := round("arrived ")
	alice.say(direct, "late bob")
	alice.say(group, "late ")
	s.ctl("backup", "--to", newer)
	s.kill()

	s.restore(older)
	orders, undelivered := round("restored ")
	for i, c := range conversations {
		if lost := []client.OrderRange{{First: arrived[i] + 1, Last: orders[i] - 1}}; !slices.Equal(undelivered[i], lost) {
			t.Errorf("undelivered to %v: %v, want %v", c, undelivered[i], lost)
		}
	}
	s.kill()

	s.restore(newer, "--redeliver")
	want = append(want, "late bob", "late ")
	bob.awaitText("late ")
	if round("again "); !slices.Equal(bob.shown, want) {
		t.Errorf("bob was shown %q", bob.shown)
	}
}
