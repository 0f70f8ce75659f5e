//go:build linux

package messaging

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// The life of a channel on one node, from its creation to its deletion.
func TestChannel(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "4", "--rate-requests", "10000/10000")
	w := harness.NewCaller(t, s)
	tokens := s.People(1, "alice", "bob")
	w.Register(t, "carol")
	alice, bob, carol := s.GroupDevice(t, tokens["alice/1"]), s.GroupDevice(t, tokens["bob/1"]).ByPolling(), s.GroupDevice(t, w.Login(t, "carol"))

	id, path := alice.CreateChannel("bob")
	bobReads := harness.FollowChannel(t, bob.REST.Token, id, s)
	alice.Say(id, "early")
	var invite struct{ Code string }
	alice.Do("POST"+path+"/invites", "", &invite)
	carol.Do("POST"+path+"/join", fmt.Sprintf(`{"code":%q}`, invite.Code), nil)
	alice.Say(id, "late")
	carolReads := harness.FollowChannel(t, carol.REST.Token, id, s)
	carolReads.Expect("subscribed", "3 late")
	carol.Gets(path+"/messages", `{"end":true,"messages":[{"post":{"from":{"device":1,"user":"alice"},"group":"`+id)
	carol.Gets(" /v1/groups", `"memberCount":3,"name":"News","order":"3","role":"MEMBER","type":"CHANNEL"`)
	carol.Refused("permission_denied", "POST /v1/messages", harness.GroupMessage(id, "no"))
	carol.Refused("permission_denied", "GET"+path+"/members", "")
	alice.Refused("failed_precondition", "PATCH"+path, `{"whoMaySend":"EVERYONE"}`)
	alice.Refused("failed_precondition", "DELETE"+path+"/members/alice", "")

	alice.Do("DELETE"+path+"/members/bob", "", nil)
	alice.Say(id, "secret")
	bobReads.Expect("subscribed", "2 early", "3 late", "removed")
	bob.Expect(id, "alice added bob", "alice removed bob")
	bob.Gets(" /v1/groups", `"groups":[],"next":""`)

	// Carol's membership ends with her account, and the name's next owner has none.
	carolReads.Expect("subscribed", "3 late", "4 secret")
	carol.Do("DELETE /v1/users/carol", fmt.Sprintf(`{"password":%q}`, harness.Password), nil)
	alice.Gets(path+"/members", `"members":[{"role":"OWNER","user":"alice"}]`)
	w.Register(t, "carol")
	harness.FollowChannel(t, w.Login(t, "carol"), id, s).Expect("permission_denied")

	// A subscriber that stops reading gets every post later.
	aliceReads := harness.FollowChannel(t, alice.REST.Token, id, s)
	want := []string{"subscribed", "2 early", "3 late", "4 secret"}
	aliceReads.Expect(want...)
	aliceReads.Stall.Lock()
	direct := s.Client(alice.REST.Token) // the witness is slow with large bodies
	for order := 5; order < 105; order++ {
		large := strings.Repeat("x", 64<<10)
		if err := direct.Call(t.Context(), "POST", "/v1/messages", harness.GroupMessage(id, large), nil); err != nil {
			t.Errorf("post %d: %v", order, err)
		}
		want = append(want, fmt.Sprintf("%d %.20s", order, large))
	}
	aliceReads.Stall.Unlock()
	aliceReads.Expect(want...)

	alice.Do("DELETE"+path, "", nil)
	aliceReads.Expect(append(want, "deleted")...)
	alice.Gets(" /v1/groups", `"groups":[],"next":""`)
}

// A subscriber that resumes before a post whose timer has ended is moved past it, and then follows as usual.
func TestChannelSkipsADisappearedPost(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "4", "--rate-requests", "10000/10000")
	tokens := s.People(1, "alice", "bob")
	alice := s.GroupDevice(t, tokens["alice/1"])
	id, path := alice.CreateChannel("bob")
	setTimer := func(seconds int) {
		payload := fmt.Appendf(nil, `{"timer":{"seconds":%d}}`, seconds)
		alice.Do("POST /v1/messages", harness.JSON(map[string]any{"id": harness.NewID(), "to": map[string]any{"group": id}, "kind": "CONTROL", "payload": payload}), nil)
	}
	setTimer(1)
	alice.Say(id, "secret")
	harness.Eventually(t, "a poll steps over the post", func() error {
		var page struct {
			Messages []any
			Next     string
		}
		if alice.Do("GET"+path+"/messages?after=2", "", &page); len(page.Messages) > 0 || page.Next != "3" {
			return fmt.Errorf("it gets %v", page)
		}
		return nil
	})
	bobReads := harness.FollowChannel(t, tokens["bob/1"], id, s)
	want := []string{"subscribed", `2 {"timer":{"seconds":`, "subscribed"}
	bobReads.Expect(want...)
	setTimer(0)
	alice.Say(id, "stays")
	bobReads.Expect(append(want, `4 {"timer":{"seconds":`, "5 stays")...)
}

// The channel's leader is killed while posts flow. Subscribers on every node, a gateway-only
// one included, get exactly the posts that were accepted, in the order that `sent` gave.
func TestChannelLosesItsLeader(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, "--shards", "1", "--rate-requests", "10000/10000")
	gateway := c.Add("--roles", "gateway", "--rate-requests", "10000/10000")
	users := []string{"u0", "u1", "u2", "u3", "gone"}
	tokens := c.People(1, append(users, "alice")...)
	alice := gateway.GroupDevice(t, tokens["alice/1"])
	alice.REST.Base = "http://" + gateway.Address // without the witness, posts follow each other closely
	id, path := alice.CreateChannel(users...)
	var readers []*harness.ChannelReader
	for i, s := range c.Nodes {
		readers = append(readers, harness.FollowChannel(t, tokens[users[i]+"/1"], id, s, gateway))
	}
	gone := harness.FollowChannel(t, tokens["gone/1"], id, gateway)

	want, leader := []string{"subscribed"}, leaderOfOnlyShard(c)
	var killing sync.WaitGroup
	for i := range 60 {
		if i == 20 {
			killing.Go(leader.Kill)
		}
		var sent harness.SentFrame
		message := harness.GroupMessage(id, fmt.Sprint("post", i))
		harness.Eventually(t, "the post is accepted", func() error { return alice.Try("POST /v1/messages", message, &sent) })
		want = append(want, fmt.Sprint(sent.Order, " post", i))
	}
	killing.Wait()
	gone.Expect(want...)
	harness.Eventually(t, "a member is removed", func() error { return alice.Try("DELETE"+path+"/members/gone", "", nil) })
	alice.Say(id, "last")
	gone.Expect(append(want, "removed")...)
	for _, r := range readers {
		r.Expect(append(want, "62 last")...)
	}
}

func leaderOfOnlyShard(c *harness.Cluster) *harness.Server {
	c.T.Helper()
	st, text, err := c.Nodes[0].Status()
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
			return c.Nodes[slices.IndexFunc(c.Nodes, func(s *harness.Server) bool { return s.NodeID() == m.Node })]
		}
	}
	c.T.Fatalf("no leader in %s (%v)", text, err)
	return nil
}
