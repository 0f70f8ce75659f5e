//go:build linux

package backup

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/coder/websocket"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// One node, and three together, return to a copy of their data directories. Clients remember the numbers that
// were undone. They get all that is sent afterwards, and the token of an undone account opens nothing.
func TestReturnToASnapshot(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			t.Parallel()
			c := &harness.Cluster{T: t}
			for range nodes {
				c.Add("--shards", "2")
			}
			s := c.Nodes[0]
			if nodes > 1 {
				c.AwaitReplicated()
			}
			tokens := c.People(1, "alice", "bob", "dave")
			alice, bob := s.GroupDevice(t, tokens["alice/1"]), harness.CursorDevice{GroupDevice: s.GroupDevice(t, tokens["bob/1"])}
			channel, _ := alice.CreateChannel("bob")
			group, path := alice.Create()
			putBack := takeSnapshot(c)

			var want []string
			var last harness.SentFrame
			say := func(text string, count int) {
				for i := range count {
					direct := strings.Replace(harness.GroupMessage("bob", text), `"group"`, `"user"`, 1)
					harness.Eventually(t, "the message is accepted", func() error { return alice.Try("POST /v1/messages", direct, nil) })
					want = append(want, fmt.Sprintf("%d alice: %s", i+1, text))
					post := harness.GroupMessage(channel, text)
					harness.Eventually(t, "the post is accepted", func() error { return alice.Try("POST /v1/messages", post, &last) })
				}
			}
			epochAfter := func(change, body string) (epoch string) {
				var got struct{ Epoch string }
				alice.Do(change, body, nil)
				alice.Do("GET"+path, "", &got)
				return got.Epoch
			}
			say("undone", 5)
			bob.MoveTo(s)
			bob.Expect("", want...)
			position, epoch, first := last.Order, epochAfter("PUT"+path+"/members/dave", "{}"), logInNewAccount(s, "carol")
			putBack()

			say("later", 8)
			bob.MoveTo(s)
			bob.Expect("", want...)
			var page harness.MessagePage
			if bob.Do(fmt.Sprintf("GET /v1/groups/%s/messages?after=%d", channel, position), "", &page); len(page.Messages) != 8 {
				t.Errorf("the channel has %d posts after the subscriber's position, want 8", len(page.Messages))
			}
			if again := epochAfter("PUT"+path+"/members/bob", "{}"); again == epoch {
				t.Errorf("%s has the epoch %q for two lists of members", group, epoch)
			}
			second := logInNewAccount(s, "carol")
			s.GroupDevice(t, second.Token).Do("GET /v1/messages", "", nil)
			expectUndone(s, first)
		})
	}
}

// A subscriber's position is beyond the last post of a channel that has returned to a snapshot. The subscription
// goes on, and brings the next post to that subscriber and to one who waits at the snapshot's last post.
func TestChannelReturnsToASnapshot(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "1")
	c, tokens := &harness.Cluster{T: t, Nodes: []*harness.Server{s}}, s.People(1, "alice", "bob", "carol")
	alice := s.GroupDevice(t, tokens["alice/1"])
	channel, _ := alice.CreateChannel("bob", "carol")
	putBack := takeSnapshot(c)
	var undone harness.SentFrame
	alice.Do("POST /v1/messages", harness.GroupMessage(channel, "undone"), &undone)
	putBack()

	waiting := harness.FollowChannel(t, tokens["carol/1"], channel, s)
	ahead := &harness.ChannelReader{T: t, Token: tokens["bob/1"], Group: channel, Order: undone.Order}
	var reading sync.WaitGroup
	reading.Go(func() { _ = ahead.Read(t.Context(), s) })
	t.Cleanup(reading.Wait)
	ahead.Expect("subscribed")
	var sent harness.SentFrame
	alice.Do("POST /v1/messages", harness.GroupMessage(channel, "later"), &sent)
	ahead.Expect("subscribed", fmt.Sprint(sent.Order, " later"))
	waiting.Expect("subscribed", "subscribed", fmt.Sprint(sent.Order, " later"))
}

// takeSnapshot copies the data directories of all nodes. The function that it returns puts the copies back.
func takeSnapshot(c *harness.Cluster) (putBack func()) {
	copies := make([]string, len(c.Nodes))
	whileOff(c, func(i int, data string) error {
		copies[i] = c.T.TempDir()
		return os.CopyFS(copies[i], os.DirFS(data))
	})
	return func() {
		whileOff(c, func(i int, data string) error {
			return errors.Join(os.RemoveAll(data), os.Mkdir(data, 0o700), os.CopyFS(data, os.DirFS(copies[i])))
		})
	}
}

// whileOff kills all nodes, does something to each one's data directory, and starts them again.
func whileOff(c *harness.Cluster, do func(i int, data string) error) {
	c.T.Helper()
	for _, s := range c.Nodes {
		s.Kill()
	}
	for i, s := range c.Nodes {
		if err := do(i, s.Flag("--data")); err != nil {
			c.T.Fatal(err)
		}
	}
	for _, s := range c.Nodes {
		s.Start()
	}
	for _, s := range c.Nodes {
		s.WaitReady()
	}
	if len(c.Nodes) > 1 {
		c.AwaitReplicated()
	}
}

type loggedIn struct{ Token, RefreshToken string }

func logInNewAccount(s *harness.Server, user string) (login loggedIn) {
	s.T.Helper()
	anyone, account := s.GroupDevice(s.T, ""), fmt.Sprintf(`{"user":%q,"password":"correct horse",`, user)
	anyone.Do("POST /v1/users", account+`"name":"Someone"}`, nil)
	anyone.Do("POST /v1/devices", account+`"deviceName":"phone"}`, &login)
	return login
}

// expectUndone checks that the tokens of a rolled-back login are refused, and that the device is told to keep its
// chats.
func expectUndone(s *harness.Server, login loggedIn) {
	s.T.Helper()
	d := s.GroupDevice(s.T, login.Token)
	for _, call := range []string{"GET /v1/messages", "GET /v1/messages?wait=1s", "GET /v1/events", "POST /v1/tokens"} {
		d.Refused("unauthenticated", call, "")
	}
	err := d.Try("POST /v1/tokens?reportLost=true", fmt.Sprintf(`{"refreshToken":%q}`, login.RefreshToken), nil)
	if !strings.Contains(fmt.Sprint(err), "lacks this device") {
		s.T.Errorf("the refresh token got %v", err)
	}

	conn, _, err := websocket.Dial(s.T.Context(), s.WS(), nil)
	if err != nil {
		s.T.Fatal(err)
	}
	defer conn.CloseNow()
	d.Conn = conn
	d.Write("%s", harness.HelloText(login.Token, 0))
	if _, frame, _ := conn.Read(s.T.Context()); strings.Contains(string(frame), "welcome") {
		s.T.Errorf("the token opened a session: %s", frame)
	}
}
