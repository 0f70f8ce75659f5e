//go:build linux

package messaging

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// Each action raises its events, with the bodies that docs/developers/webhooks.md shows.
func TestEveryWebhookEvent(t *testing.T) {
	t.Parallel()
	r := harness.NewEventReceiver(t, 1000)
	s := harness.StartServer(t, r.Flags...)
	varying := regexp.MustCompile(`"(timestamp|time|id)":"[^"]+",|g_\w+`)
	seen := 0
	expect := func(want ...string) {
		t.Helper()
		r.AwaitEvents(seen + len(want))
		var got []string
		for _, body := range r.Events()[seen:] {
			body = strings.NewReplacer(`{"type":`, "", `,"data":`, " ", `"`, "").Replace(varying.ReplaceAllString(body, ""))
			got = append(got, strings.TrimSuffix(body, "}"))
		}
		if seen += len(got); !slices.Equal(got, want) {
			t.Fatalf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}
	login := func(user string) *harness.GroupDevice {
		anyone, credentials := s.GroupDevice(t, ""), `{"user":"`+user+`","password":"correct horse"`
		var linked struct{ Token string }
		anyone.Do("POST /v1/users", credentials+`,"name":"Some One"}`, nil)
		anyone.Do("POST /v1/devices", credentials+`,"deviceName":"phone"}`, &linked)
		expect("user.created {user:"+user+",name:Some One}", "device.linked {user:"+user+",device:1,deviceName:phone}")
		return s.GroupDevice(t, linked.Token)
	}
	alice, bob := login("alice"), login("bob")

	alice.Do("POST /v1/messages", fmt.Sprintf(`{"id":%q,"to":{"user":"bob"},"kind":"TEXT","payload":"aGk="}`, harness.NewID()), nil)
	expect("message.accepted {from:{user:alice,device:1},to:{user:bob},order:1,kind:TEXT,payload:aGk=}")
	bob.ByWebSocket()
	expect("user.online {user:bob}")
	bob.Ack()
	bob.Write("%s", harness.ReadText(1, "alice", 1))
	expect("message.delivered {from:{user:alice},to:{user:bob},order:1}", "message.read {from:{user:alice},to:{user:bob},order:1}")

	group, path := alice.Create("bob")
	alice.Do("POST /v1/messages", fmt.Sprintf(`{"id":%q,"to":{"group":%q},"kind":"TEXT","payload":"aGk="}`, harness.NewID(), group), nil)
	expect("group.changed {group:,order:1,by:alice,created:{name:Climbing,whoMaySend:EVERYONE,whoMayAdd:EVERYONE,members:[{user:alice,role:OWNER},{user:bob,role:MEMBER}]}}",
		"message.accepted {from:{user:alice,device:1},to:{group:},order:2,kind:TEXT,payload:aGk=}")
	bob.Expect(group, "1 alice created", "2 alice: hi")
	bob.Ack()
	expect("message.delivered {from:{user:alice},to:{group:},order:2}")
	bob.Read(group, 2)
	expect("message.read {from:{user:alice},to:{group:},order:2}")
	alice.Do("DELETE"+path+"/members/bob", "", nil)
	expect("group.changed {group:,order:3,by:alice,removed:{users:[bob]}}")

	var channel struct{ Group string }
	alice.Do("POST /v1/groups", `{"name":"News","type":"CHANNEL"}`, &channel)
	path = " /v1/groups/" + channel.Group
	alice.Do("PUT"+path+"/members/bob", "{}", nil)
	alice.Do("PUT"+path+"/members/bob", `{"role":"ADMIN"}`, nil)
	alice.Do("DELETE"+path+"/members/bob", "", nil)
	alice.Do("DELETE"+path, "", nil)
	expect("group.changed {group:,order:1,by:alice,created:{name:News,whoMaySend:ADMINS,whoMayAdd:ADMINS},channel:true}",
		"group.changed {group:,by:alice,added:{users:[alice],roles:{alice:OWNER}},channel:true}",
		"group.changed {group:,by:alice,added:{users:[bob]},channel:true}",
		"group.changed {group:,by:alice,roleChanged:{members:[{user:bob,role:ADMIN}]},channel:true}",
		"group.changed {group:,by:alice,removed:{users:[bob]},channel:true}",
		"group.changed {group:,by:alice,deleted:{},channel:true}")

	bob.Conn.CloseNow()
	expect("user.offline {user:bob}")
	bob.Do("DELETE /v1/users/bob", `{"password":"correct horse"}`, nil)
	expect("device.unlinked {user:bob,device:1}", "user.deleted {user:bob}")
	r.Verify()
}

// The receiver takes a few events and then fails, while the nodes that hold the rest are killed.
func TestWebhooksSurviveCrashes(t *testing.T) {
	t.Parallel()
	const rounds, perRound = 3, 5
	users := []string{"ann", "ben", "cat", "dan", "eve", "fay"}
	r := harness.NewEventReceiver(t, 0)
	c := harness.StartCluster(t, 3, append(r.Flags, "--webhook-events", "message.accepted")...)
	token := c.People(1, append(users, "sender")...)["sender/1"]
	talk := func(s *harness.Server) {
		client := s.Client(token)
		for range perRound {
			for _, user := range users {
				body := fmt.Sprintf(`{"id":%q,"to":{"user":%q},"payload":"aGk="}`, harness.NewID(), user)
				harness.Eventually(t, "the message is accepted", func() error { return client.Call(t.Context(), "POST", "/v1/messages", body, nil) })
			}
		}
	}
	r.Allow(10)
	talk(c.Nodes[0])
	r.AwaitEvents(10)
	var leader int
	harness.Eventually(t, "a node has events to send", func() error {
		leader = slices.IndexFunc(c.Nodes, func(s *harness.Server) bool {
			n, _ := s.Measure(`rookery_jobs_queued{queue="webhook"}`)
			return n > 0
		})
		if leader < 0 {
			return fmt.Errorf("none of %d has", len(c.Nodes))
		}
		return nil
	})
	c.Nodes[leader].Kill()
	r.Allow(1000)
	other := c.Nodes[(leader+1)%3]
	talk(other)
	r.AwaitEvents(2 * perRound * len(users))

	r.Allow(0)
	talk(other)
	for _, s := range c.Nodes {
		if s.Alive() {
			s.Kill()
		}
	}
	r.Allow(1000)
	for _, s := range c.Nodes {
		s.Start()
	}
	r.AwaitEvents(rounds * perRound * len(users))
	last := map[string]uint64{}
	for _, body := range r.Events() {
		var e struct {
			Data struct {
				To    harness.Conversation
				Order uint64 `json:",string"`
			}
		}
		if err := json.Unmarshal([]byte(body), &e); err != nil || e.Data.Order != last[e.Data.To.User]+1 {
			t.Fatalf("%s came after order %d (%v)", body, last[e.Data.To.User], err)
		}
		last[e.Data.To.User] = e.Data.Order
	}
	r.Verify()
}

// A receiver behind Basic authentication refuses two events. The chat goes on, and the operator decides about them.
func TestRefusedWebhooksAreSetAside(t *testing.T) {
	t.Parallel()
	r := harness.NewEventReceiver(t, 1000)
	var raised atomic.Bool
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		switch user, password, _ := request.BasicAuth(); {
		case user != "me" || password != "hush/@" || request.URL.RawQuery != "code=hush":
			w.WriteHeader(http.StatusUnauthorized)
		case request.ContentLength > 1000 && !raised.Load():
			w.WriteHeader(http.StatusRequestEntityTooLarge)
		default:
			r.ServeHTTP(w, request)
		}
	}))
	t.Cleanup(proxy.Close)
	r.Flags[3] = strings.Replace(proxy.URL, "//", "//me:hush%2F@@", 1) + "/?code=hush"
	s := harness.StartServer(t, append(r.Flags, "--webhook-events", "message.accepted")...)
	s.CreateUser("bob")
	alice := s.Client(s.CreateUser("alice"))
	for _, size := range []int{1000, 1000, 1} {
		alice.Send(t, "bob", strings.Repeat("a", size))
	}
	r.AwaitEvents(1)
	var ids []string
	harness.Eventually(t, "two events are set aside", func() error {
		if ids = regexp.MustCompile(`evt_\w+`).FindAllString(s.CtlOutput("webhooks", "failed"), -1); len(ids) != 2 {
			return fmt.Errorf("these are: %v", ids)
		}
		return nil
	})
	s.AwaitLogged(ids[0])
	s.Kill()
	s.Restart()
	s.Ctl("webhooks", "drop", ids[0])
	raised.Store(true)
	s.Ctl("webhooks", "retry")
	r.AwaitEvents(2)
	if left := s.CtlOutput("webhooks", "failed"); strings.Contains(left, "evt_") || !strings.Contains(fmt.Sprint(r.Recorded()), ids[1]) || len(r.Events()) != 2 {
		t.Errorf("%d events have arrived, and these are left:\n%s", len(r.Events()), left)
	}
	logged := regexp.MustCompile(`==== start .*`).ReplaceAllString(s.Logged(), "") // the test itself records the flags
	if shown := logged + s.CtlOutput("setting", "list") + s.CtlOutput("status", "--json"); strings.Contains(shown, "hush") {
		t.Errorf("a secret is shown:\n%s", shown)
	}
}
