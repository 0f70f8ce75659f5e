//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/coder/websocket"
)

// channelReader subscribes to one channel by WebSocket. It fails the test on a gap or a double.
type channelReader struct {
	t            *testing.T
	token, group string
	stall        sync.Mutex // held while the reader must not read

	mu    sync.Mutex
	order uint64
	log   []string // "2 hi" for a post, and "subscribed", "removed", "deleted" or an error's code
}

// follow reads from the first server, and from the next whenever a connection breaks.
func follow(t *testing.T, token, group string, servers ...*server) *channelReader {
	t.Helper()
	r := &channelReader{t: t, token: token, group: group}
	var running sync.WaitGroup
	running.Go(func() {
		for i := 0; t.Context().Err() == nil; i++ {
			_ = r.read(t.Context(), servers[min(i, len(servers)-1)])
			pauseProbe()
		}
	})
	t.Cleanup(running.Wait)
	eventually(t, "subscribe is answered", func() error {
		if len(r.got()) == 0 {
			return fmt.Errorf("no frame of %s", group)
		}
		return nil
	})
	return r
}

func (r *channelReader) read(ctx context.Context, s *server) error {
	conn, _, err := websocket.Dial(ctx, s.ws(), nil)
	if err != nil {
		return err
	}
	defer conn.CloseNow()
	conn.SetReadLimit(1 << 20)
	err = conn.Write(ctx, websocket.MessageText, fmt.Appendf(nil, "%s\n"+`{"ref":7,"subscribe":{"group":%q,"after":"%d"}}`, helloText(r.token, 0), r.group, r.order))
	for err == nil {
		var data []byte
		_, data, err = conn.Read(ctx)
		r.stall.Lock()
		for line := range strings.Lines(string(data)) {
			if err == nil {
				r.receive(line)
			}
		}
		r.stall.Unlock()
	}
	return err
}

func (r *channelReader) receive(line string) {
	var f struct {
		Ref        uint32
		Post       *deliverFrame
		Subscribed *struct {
			After uint64 `json:"after,string"`
		}
		Unsubscribed *struct{ Reason string }
		Error        *errorFrame
	}
	if err := json.Unmarshal([]byte(line), &f); err != nil {
		r.t.Errorf("frame %.200s: %v", line, err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case f.Post != nil:
		if r.order++; f.Post.Order != r.order {
			r.t.Errorf("got order %d, want %d", f.Post.Order, r.order)
		}
		r.log = append(r.log, fmt.Sprintf("%d %.20s", f.Post.Order, f.Post.Payload))
	case f.Subscribed != nil && (r.order == 0 || f.Subscribed.After != r.order):
		r.order, r.log = f.Subscribed.After, append(r.log, "subscribed")
	case f.Unsubscribed != nil:
		r.log = append(r.log, f.Unsubscribed.Reason)
	case f.Error != nil && f.Ref == 7:
		r.log = append(r.log, f.Error.Code)
	}
}

func (r *channelReader) got() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.log)
}

func (r *channelReader) expect(want ...string) {
	r.t.Helper()
	eventually(r.t, fmt.Sprintf("the subscriber has %d frames, up to %q", len(want), want[len(want)-1]), func() error {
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

func (d *groupDevice) createChannel(members ...string) (id, path string) {
	d.t.Helper()
	var out struct{ Group string }
	d.do("POST /v1/groups", compact(map[string]any{"type": "CHANNEL", "name": "News", "members": append([]string{}, members...)}), &out)
	return out.Group, " /v1/groups/" + out.Group
}

// The life of a channel on one node, from its creation to its deletion.
func TestChannel(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--shards", "4", "--rate-requests", "10000/10000")
	w := &walk{t: t, witness: witness(t), server: s}
	tokens := s.people(1, "alice", "bob")
	w.register(t, "carol")
	alice, bob, carol := s.groupDevice(t, tokens["alice/1"]), s.groupDevice(t, tokens["bob/1"]).byPolling(), s.groupDevice(t, w.login(t, "carol"))

	id, path := alice.createChannel("bob")
	bobReads := follow(t, bob.rest.token, id, s)
	alice.say(id, "early")
	var invite struct{ Code string }
	alice.do("POST"+path+"/invites", "", &invite)
	carol.do("POST"+path+"/join", fmt.Sprintf(`{"code":%q}`, invite.Code), nil)
	alice.say(id, "late")
	carolReads := follow(t, carol.rest.token, id, s)
	carolReads.expect("subscribed", "3 late")
	carol.gets(path+"/messages", `{"end":true,"messages":[{"post":{"from":{"device":1,"user":"alice"},"group":"`+id)
	carol.gets(" /v1/groups", `"memberCount":3,"name":"News","order":"3","role":"MEMBER","type":"CHANNEL"`)
	carol.refused("permission_denied", "POST /v1/messages", groupMessage(id, "no"))
	carol.refused("permission_denied", "GET"+path+"/members", "")
	alice.refused("failed_precondition", "PATCH"+path, `{"whoMaySend":"EVERYONE"}`)
	alice.refused("failed_precondition", "DELETE"+path+"/members/alice", "")

	alice.do("DELETE"+path+"/members/bob", "", nil)
	alice.say(id, "secret")
	bobReads.expect("subscribed", "2 early", "3 late", "removed")
	bob.expect(id, "alice added bob", "alice removed bob")
	bob.gets(" /v1/groups", `"groups":[],"next":""`)

	// Carol's membership ends with her account, and the name's next owner has none.
	carolReads.expect("subscribed", "3 late", "4 secret")
	carol.do("DELETE /v1/users/carol", fmt.Sprintf(`{"password":%q}`, password), nil)
	alice.gets(path+"/members", `"members":[{"role":"OWNER","user":"alice"}]`)
	w.register(t, "carol")
	follow(t, w.login(t, "carol"), id, s).expect("permission_denied")

	// A subscriber that stops reading gets every post later.
	aliceReads := follow(t, alice.rest.token, id, s)
	want := []string{"subscribed", "2 early", "3 late", "4 secret"}
	aliceReads.expect(want...)
	aliceReads.stall.Lock()
	direct := s.client(alice.rest.token) // the witness is slow with large bodies
	for order := 5; order < 105; order++ {
		large := strings.Repeat("x", 64<<10)
		if err := direct.call(t.Context(), "POST", "/v1/messages", groupMessage(id, large), nil); err != nil {
			t.Errorf("post %d: %v", order, err)
		}
		want = append(want, fmt.Sprintf("%d %.20s", order, large))
	}
	aliceReads.stall.Unlock()
	aliceReads.expect(want...)

	alice.do("DELETE"+path, "", nil)
	aliceReads.expect(append(want, "deleted")...)
	alice.gets(" /v1/groups", `"groups":[],"next":""`)
}

// A subscriber that resumes before a post whose timer has ended is moved past it, and then follows as usual.
func TestChannelSkipsADisappearedPost(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--shards", "4", "--rate-requests", "10000/10000")
	tokens := s.people(1, "alice", "bob")
	alice := s.groupDevice(t, tokens["alice/1"])
	id, path := alice.createChannel("bob")
	setTimer := func(seconds int) {
		payload := fmt.Appendf(nil, `{"timer":{"seconds":%d}}`, seconds)
		alice.do("POST /v1/messages", compact(map[string]any{"id": newID(), "to": map[string]any{"group": id}, "kind": "CONTROL", "payload": payload}), nil)
	}
	setTimer(1)
	alice.say(id, "secret")
	eventually(t, "a poll steps over the post", func() error {
		var page struct {
			Messages []any
			Next     string
		}
		if alice.do("GET"+path+"/messages?after=2", "", &page); len(page.Messages) > 0 || page.Next != "3" {
			return fmt.Errorf("it gets %v", page)
		}
		return nil
	})
	bobReads := follow(t, tokens["bob/1"], id, s)
	want := []string{"subscribed", `2 {"timer":{"seconds":`, "subscribed"}
	bobReads.expect(want...)
	setTimer(0)
	alice.say(id, "stays")
	bobReads.expect(append(want, `4 {"timer":{"seconds":`, "5 stays")...)
}

// The channel's leader is killed while posts flow. Subscribers on every node, a gateway-only
// one included, get exactly the posts that were accepted, in the order that `sent` gave.
func TestChannelLosesItsLeader(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, "--shards", "1", "--rate-requests", "10000/10000")
	gateway := c.add("--roles", "gateway", "--rate-requests", "10000/10000")
	users := []string{"u0", "u1", "u2", "u3", "gone"}
	tokens := c.people(1, append(users, "alice")...)
	alice := gateway.groupDevice(t, tokens["alice/1"])
	alice.rest.base = "http://" + gateway.address // without the witness, posts follow each other closely
	id, path := alice.createChannel(users...)
	var readers []*channelReader
	for i, s := range c.nodes {
		readers = append(readers, follow(t, tokens[users[i]+"/1"], id, s, gateway))
	}
	gone := follow(t, tokens["gone/1"], id, gateway)

	want, leader := []string{"subscribed"}, c.leaderOfOnlyShard()
	var killing sync.WaitGroup
	for i := range 60 {
		if i == 20 {
			killing.Go(leader.kill)
		}
		var sent sentFrame
		message := groupMessage(id, fmt.Sprint("post", i))
		eventually(t, "the post is accepted", func() error { return alice.try("POST /v1/messages", message, &sent) })
		want = append(want, fmt.Sprint(sent.Order, " post", i))
	}
	killing.Wait()
	gone.expect(want...)
	eventually(t, "a member is removed", func() error { return alice.try("DELETE"+path+"/members/gone", "", nil) })
	alice.say(id, "last")
	gone.expect(append(want, "removed")...)
	for _, r := range readers {
		r.expect(append(want, "62 last")...)
	}
}

func (c *cluster) leaderOfOnlyShard() *server {
	c.t.Helper()
	st, text, err := c.nodes[0].status()
	var numbered struct {
		Members []struct {
			Number int
			Node   string
		}
	}
	if err == nil {
		err = json.Unmarshal([]byte(text), &numbered)
	}
	for _, m := range numbered.Members {
		if m.Number == st.Groups[1].Leader {
			return c.nodes[slices.IndexFunc(c.nodes, func(s *server) bool { return s.nodeID() == m.Node })]
		}
	}
	c.t.Fatalf("no leader in %s (%v)", text, err)
	return nil
}

// Alice creates a channel and posts from a script. Bob joins it, and reads on a later run.
func TestChatChannel(t *testing.T) {
	t.Parallel()
	s, dir := startServer(t, "--shards", "4"), t.TempDir()
	chat := func(user, input string) string {
		out, errs, _ := chatLines(t, s, filepath.Join(dir, user), user, "correct horse", input, "--register")
		return out + errs
	}
	out := chat("alice", "/channel News\nearly\n/invite\n")
	_, invitation, _ := strings.Cut(out, "/join ")
	invitation, _, _ = strings.Cut(invitation, "\n")
	out += chat("bob", "/join "+invitation+"\nme too\n/groups\n")
	out += chat("alice", "@#News hello\n")
	eventually(t, "bob has the post", func() error {
		out += chat("bob", "/read #News\n")
		return fileHolds(t, filepath.Join(dir, "bob"), "hello")
	})
	for text, want := range map[string]int{"#News (channel, 2 members)": 1, "alice in #News: hello": 1, "only admins may send": 1, "early": 1, "refused a": 0} {
		if strings.Count(out, text) != want {
			t.Errorf("want %q %d times in\n%s", text, want, out)
		}
	}
}
