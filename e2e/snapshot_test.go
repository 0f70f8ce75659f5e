//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/coder/websocket"
)

// One node, and three together, return to a copy of their data directories. Clients remember the numbers that
// were undone. They get all that is sent afterwards, and the token of an undone account opens nothing.
func TestReturnToASnapshot(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			t.Parallel()
			c := &cluster{t: t}
			for range nodes {
				c.add("--shards", "2")
			}
			s := c.nodes[0]
			if nodes > 1 {
				c.awaitReplicated()
			}
			tokens := c.people(1, "alice", "bob", "dave")
			alice, bob := s.groupDevice(t, tokens["alice/1"]), cursorDevice{s.groupDevice(t, tokens["bob/1"])}
			channel, _ := alice.createChannel("bob")
			group, path := alice.create()
			putBack := c.takeSnapshot()

			var want []string
			var last sentFrame
			say := func(text string, count int) {
				for i := range count {
					direct := strings.Replace(groupMessage("bob", text), `"group"`, `"user"`, 1)
					eventually(t, "the message is accepted", func() error { return alice.try("POST /v1/messages", direct, nil) })
					want = append(want, fmt.Sprintf("%d alice: %s", i+1, text))
					post := groupMessage(channel, text)
					eventually(t, "the post is accepted", func() error { return alice.try("POST /v1/messages", post, &last) })
				}
			}
			epochAfter := func(change, body string) (epoch string) {
				var got struct{ Epoch string }
				alice.do(change, body, nil)
				alice.do("GET"+path, "", &got)
				return got.Epoch
			}
			say("undone", 5)
			bob.moveTo(s)
			bob.expect("", want...)
			position, epoch, first := last.Order, epochAfter("PUT"+path+"/members/dave", "{}"), s.logInNewAccount("carol")
			putBack()

			say("later", 8)
			bob.moveTo(s)
			bob.expect("", want...)
			var page messagePage
			if bob.do(fmt.Sprintf("GET /v1/groups/%s/messages?after=%d", channel, position), "", &page); len(page.Messages) != 8 {
				t.Errorf("the channel has %d posts after the subscriber's position, want 8", len(page.Messages))
			}
			if again := epochAfter("PUT"+path+"/members/bob", "{}"); again == epoch {
				t.Errorf("%s has the epoch %q for two lists of members", group, epoch)
			}
			second := s.logInNewAccount("carol")
			s.groupDevice(t, second.Token).do("GET /v1/messages", "", nil)
			s.expectUndone(first)
		})
	}
}

// A subscriber's position is beyond the last post of a channel that has returned to a snapshot. The subscription
// goes on, and brings the next post to that subscriber and to one who waits at the snapshot's last post.
func TestChannelReturnsToASnapshot(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--shards", "1")
	c, tokens := &cluster{t: t, nodes: []*server{s}}, s.people(1, "alice", "bob", "carol")
	alice := s.groupDevice(t, tokens["alice/1"])
	channel, _ := alice.createChannel("bob", "carol")
	putBack := c.takeSnapshot()
	var undone sentFrame
	alice.do("POST /v1/messages", groupMessage(channel, "undone"), &undone)
	putBack()

	waiting := follow(t, tokens["carol/1"], channel, s)
	ahead := &channelReader{t: t, token: tokens["bob/1"], group: channel, order: undone.Order}
	var reading sync.WaitGroup
	reading.Go(func() { _ = ahead.read(t.Context(), s) })
	t.Cleanup(reading.Wait)
	ahead.expect("subscribed")
	var sent sentFrame
	alice.do("POST /v1/messages", groupMessage(channel, "later"), &sent)
	ahead.expect("subscribed", fmt.Sprint(sent.Order, " later"))
	waiting.expect("subscribed", "subscribed", fmt.Sprint(sent.Order, " later"))
}

// takeSnapshot copies the data directories of all nodes. The function that it returns puts the copies back.
func (c *cluster) takeSnapshot() (putBack func()) {
	copies := make([]string, len(c.nodes))
	c.whileOff(func(i int, data string) error {
		copies[i] = c.t.TempDir()
		return os.CopyFS(copies[i], os.DirFS(data))
	})
	return func() {
		c.whileOff(func(i int, data string) error {
			return errors.Join(os.RemoveAll(data), os.Mkdir(data, 0o700), os.CopyFS(data, os.DirFS(copies[i])))
		})
	}
}

// whileOff kills all nodes, does something to each one's data directory, and starts them again.
func (c *cluster) whileOff(do func(i int, data string) error) {
	c.t.Helper()
	for _, s := range c.nodes {
		s.kill()
	}
	for i, s := range c.nodes {
		if err := do(i, s.flag("--data")); err != nil {
			c.t.Fatal(err)
		}
	}
	for _, s := range c.nodes {
		s.start()
	}
	for _, s := range c.nodes {
		s.waitReady()
	}
	if len(c.nodes) > 1 {
		c.awaitReplicated()
	}
}

type loggedIn struct{ Token, RefreshToken string }

func (s *server) logInNewAccount(user string) (login loggedIn) {
	s.t.Helper()
	anyone, account := s.groupDevice(s.t, ""), fmt.Sprintf(`{"user":%q,"password":"correct horse",`, user)
	anyone.do("POST /v1/users", account+`"name":"Someone"}`, nil)
	anyone.do("POST /v1/devices", account+`"deviceName":"phone"}`, &login)
	return login
}

// expectUndone checks that a login opens nothing, and that its device is told to keep its chats.
func (s *server) expectUndone(login loggedIn) {
	s.t.Helper()
	d := s.groupDevice(s.t, login.Token)
	for _, call := range []string{"GET /v1/messages", "GET /v1/messages?wait=1s", "GET /v1/events", "POST /v1/tokens"} {
		d.refused("unauthenticated", call, "")
	}
	err := d.try("POST /v1/tokens?reportLost=true", fmt.Sprintf(`{"refreshToken":%q}`, login.RefreshToken), nil)
	if !strings.Contains(fmt.Sprint(err), "lacks this device") {
		s.t.Errorf("the refresh token got %v", err)
	}

	conn, _, err := websocket.Dial(s.t.Context(), s.ws(), nil)
	if err != nil {
		s.t.Fatal(err)
	}
	defer conn.CloseNow()
	d.conn = conn
	d.write("%s", helloText(login.Token, 0))
	if _, frame, _ := conn.Read(s.t.Context()); strings.Contains(string(frame), "welcome") {
		s.t.Errorf("the token opened a session: %s", frame)
	}
}
