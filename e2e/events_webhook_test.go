//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

const eventSecret = "whsec_c2VjcmV0IGZvciB0aGUgZXZlbnRzIG9mIGEgdGVzdA=="

// eventReceiver is a webhook-url that takes a limited number of requests, and refuses the rest.
type eventReceiver struct {
	t     *testing.T
	flags []string

	mu       sync.Mutex
	budget   int
	requests []eventRequest // also the refused ones
}

type eventRequest struct {
	Headers map[string]string `json:"headers"`
	Body    string            `json:"body"`
	taken   bool
}

func newEventReceiver(t *testing.T, budget int) *eventReceiver {
	r := &eventReceiver{t: t, budget: budget}
	server := httptest.NewServer(r)
	t.Cleanup(server.Close)
	r.flags = []string{"--shards", "4", "--webhook-url", server.URL, "--webhook-secret-file", eventSecretFile(t)}
	return r
}

func eventSecretFile(t *testing.T) string {
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte(eventSecret+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return secret
}

func (r *eventReceiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	body, err := io.ReadAll(request.Body)
	if err != nil {
		return // the node was killed
	}
	if len(body) == 0 { // the node tries a changed URL
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	got := eventRequest{Headers: map[string]string{}, Body: string(body)}
	for _, name := range []string{"webhook-id", "webhook-timestamp", "webhook-signature"} {
		got.Headers[name] = request.Header.Get(name)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if got.taken = r.budget > 0; got.taken {
		r.budget--
	} else {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	r.requests = append(r.requests, got)
}

func (r *eventReceiver) allow(n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.budget = n
}

func (r *eventReceiver) recorded() []eventRequest {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.requests)
}

// events returns the bodies that were taken, without repeats. All attempts at an event must
// have one id and one body.
func (r *eventReceiver) events() (bodies []string) {
	bodyOf, idOf, taken := map[string]string{}, map[string]string{}, map[string]bool{}
	for _, request := range r.recorded() {
		id, body := request.Headers["webhook-id"], request.Body
		if bodyOf[id] != "" && bodyOf[id] != body || idOf[body] != "" && idOf[body] != id {
			r.t.Fatalf("%s %s came after %s %s", id, body, idOf[body], bodyOf[id])
		}
		bodyOf[id], idOf[body] = body, id
		if request.taken && !taken[id] {
			taken[id], bodies = true, append(bodies, body)
		}
	}
	return bodies
}

func (r *eventReceiver) awaitEvents(n int) {
	r.t.Helper()
	eventually(r.t, fmt.Sprintf("the receiver has %d events", n), func() error {
		if got := len(r.events()); got < n {
			return fmt.Errorf("it has %d", got)
		}
		return nil
	})
}

// verify has npm's standardwebhooks check the signature of every request.
func (r *eventReceiver) verify() {
	r.t.Helper()
	requests := r.recorded()
	if _, err := os.Stat("../web/node_modules/standardwebhooks"); err != nil {
		r.t.Fatal("npm's standardwebhooks is missing: run the tests by `make e2e`")
	}
	cmd := exec.Command("node", "--import", "tsx", "test/verify-webhooks.ts")
	cmd.Dir = "../web"
	cmd.Stdin, cmd.Stderr = strings.NewReader(compact(map[string]any{"secret": eventSecret, "requests": requests})), os.Stderr
	if out, err := cmd.Output(); err != nil || string(out) != strconv.Itoa(len(requests)) {
		r.t.Errorf("%q of %d signatures are valid (%v)", out, len(requests), err)
	}
}

// Each action raises its events, with the bodies that docs/developers/webhooks.md shows.
func TestEveryWebhookEvent(t *testing.T) {
	t.Parallel()
	r := newEventReceiver(t, 1000)
	s := startServer(t, r.flags...)
	varying := regexp.MustCompile(`"(timestamp|time|id)":"[^"]+",|g_\w+`)
	seen := 0
	expect := func(want ...string) {
		t.Helper()
		r.awaitEvents(seen + len(want))
		var got []string
		for _, body := range r.events()[seen:] {
			body = strings.NewReplacer(`{"type":`, "", `,"data":`, " ", `"`, "").Replace(varying.ReplaceAllString(body, ""))
			got = append(got, strings.TrimSuffix(body, "}"))
		}
		if seen += len(got); !slices.Equal(got, want) {
			t.Fatalf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}
	login := func(user string) *groupDevice {
		anyone, credentials := s.groupDevice(t, ""), `{"user":"`+user+`","password":"correct horse"`
		var linked struct{ Token string }
		anyone.do("POST /v1/users", credentials+`,"name":"Some One"}`, nil)
		anyone.do("POST /v1/devices", credentials+`,"deviceName":"phone"}`, &linked)
		expect("user.created {user:"+user+",name:Some One}", "device.linked {user:"+user+",device:1,deviceName:phone}")
		return s.groupDevice(t, linked.Token)
	}
	alice, bob := login("alice"), login("bob")

	alice.do("POST /v1/messages", fmt.Sprintf(`{"id":%q,"to":{"user":"bob"},"kind":"TEXT","payload":"aGk="}`, newID()), nil)
	expect("message.accepted {from:{user:alice,device:1},to:{user:bob},order:1,kind:TEXT,payload:aGk=}")
	bob.byWebSocket()
	expect("user.online {user:bob}")
	bob.ack()
	bob.write("%s", readText(1, "alice", 1))
	expect("message.delivered {from:{user:alice},to:{user:bob},order:1}", "message.read {from:{user:alice},to:{user:bob},order:1}")

	group, path := alice.create("bob")
	alice.do("POST /v1/messages", fmt.Sprintf(`{"id":%q,"to":{"group":%q},"kind":"TEXT","payload":"aGk="}`, newID(), group), nil)
	expect("group.changed {group:,order:1,by:alice,created:{name:Climbing,whoMaySend:EVERYONE,whoMayAdd:EVERYONE,members:[{user:alice,role:OWNER},{user:bob,role:MEMBER}]}}",
		"message.accepted {from:{user:alice,device:1},to:{group:},order:2,kind:TEXT,payload:aGk=}")
	bob.expect(group, "1 alice created", "2 alice: hi")
	bob.ack()
	expect("message.delivered {from:{user:alice},to:{group:},order:2}")
	bob.read(group, 2)
	expect("message.read {from:{user:alice},to:{group:},order:2}")
	alice.do("DELETE"+path+"/members/bob", "", nil)
	expect("group.changed {group:,order:3,by:alice,removed:{users:[bob]}}")

	var channel struct{ Group string }
	alice.do("POST /v1/groups", `{"name":"News","type":"CHANNEL"}`, &channel)
	path = " /v1/groups/" + channel.Group
	alice.do("PUT"+path+"/members/bob", "{}", nil)
	alice.do("PUT"+path+"/members/bob", `{"role":"ADMIN"}`, nil)
	alice.do("DELETE"+path+"/members/bob", "", nil)
	alice.do("DELETE"+path, "", nil)
	expect("group.changed {group:,order:1,by:alice,created:{name:News,whoMaySend:ADMINS,whoMayAdd:ADMINS},channel:true}",
		"group.changed {group:,by:alice,added:{users:[alice],roles:{alice:OWNER}},channel:true}",
		"group.changed {group:,by:alice,added:{users:[bob]},channel:true}",
		"group.changed {group:,by:alice,roleChanged:{members:[{user:bob,role:ADMIN}]},channel:true}",
		"group.changed {group:,by:alice,removed:{users:[bob]},channel:true}",
		"group.changed {group:,by:alice,deleted:{},channel:true}")

	bob.conn.CloseNow()
	expect("user.offline {user:bob}")
	bob.do("DELETE /v1/users/bob", `{"password":"correct horse"}`, nil)
	expect("device.unlinked {user:bob,device:1}", "user.deleted {user:bob}")
	r.verify()
}

// The receiver takes a few events and then fails, while the nodes that hold the rest are killed.
func TestWebhooksSurviveCrashes(t *testing.T) {
	t.Parallel()
	const rounds, perRound = 3, 5
	users := []string{"ann", "ben", "cat", "dan", "eve", "fay"}
	r := newEventReceiver(t, 0)
	c := startCluster(t, 3, append(r.flags, "--webhook-events", "message.accepted")...)
	token := c.people(1, append(users, "sender")...)["sender/1"]
	talk := func(s *server) {
		client := s.client(token)
		for range perRound {
			for _, user := range users {
				body := fmt.Sprintf(`{"id":%q,"to":{"user":%q},"payload":"aGk="}`, newID(), user)
				eventually(t, "the message is accepted", func() error { return client.call(t.Context(), "POST", "/v1/messages", body, nil) })
			}
		}
	}
	r.allow(10)
	talk(c.nodes[0])
	r.awaitEvents(10)
	var leader int
	eventually(t, "a node has events to send", func() error {
		leader = slices.IndexFunc(c.nodes, func(s *server) bool {
			n, _ := s.measure(`rookery_jobs_queued{queue="webhook"}`)
			return n > 0
		})
		if leader < 0 {
			return fmt.Errorf("none of %d has", len(c.nodes))
		}
		return nil
	})
	c.nodes[leader].kill()
	r.allow(1000)
	other := c.nodes[(leader+1)%3]
	talk(other)
	r.awaitEvents(2 * perRound * len(users))

	r.allow(0)
	talk(other)
	for _, s := range c.nodes {
		if s.alive() {
			s.kill()
		}
	}
	r.allow(1000)
	for _, s := range c.nodes {
		s.start()
	}
	r.awaitEvents(rounds * perRound * len(users))
	last := map[string]uint64{}
	for _, body := range r.events() {
		var e struct {
			Data struct {
				To    conversation
				Order uint64 `json:",string"`
			}
		}
		if err := json.Unmarshal([]byte(body), &e); err != nil || e.Data.Order != last[e.Data.To.User]+1 {
			t.Fatalf("%s came after order %d (%v)", body, last[e.Data.To.User], err)
		}
		last[e.Data.To.User] = e.Data.Order
	}
	r.verify()
}

// A receiver behind Basic authentication refuses two events. The chat goes on, and the operator decides about them.
func TestRefusedWebhooksAreSetAside(t *testing.T) {
	t.Parallel()
	r := newEventReceiver(t, 1000)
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
	r.flags[3] = strings.Replace(proxy.URL, "//", "//me:hush%2F@@", 1) + "/?code=hush"
	s := startServer(t, append(r.flags, "--webhook-events", "message.accepted")...)
	s.createUser("bob")
	alice := s.client(s.createUser("alice"))
	for _, size := range []int{1000, 1000, 1} {
		alice.send(t, "bob", strings.Repeat("a", size))
	}
	r.awaitEvents(1)
	var ids []string
	eventually(t, "two events are set aside", func() error {
		if ids = regexp.MustCompile(`evt_\w+`).FindAllString(s.ctlOutput("webhooks", "failed"), -1); len(ids) != 2 {
			return fmt.Errorf("these are: %v", ids)
		}
		return nil
	})
	s.awaitLogged(ids[0])
	s.kill()
	s.restart()
	s.ctl("webhooks", "drop", ids[0])
	raised.Store(true)
	s.ctl("webhooks", "retry")
	r.awaitEvents(2)
	if left := s.ctlOutput("webhooks", "failed"); strings.Contains(left, "evt_") || !strings.Contains(fmt.Sprint(r.recorded()), ids[1]) || len(r.events()) != 2 {
		t.Errorf("%d events have arrived, and these are left:\n%s", len(r.events()), left)
	}
	logged := regexp.MustCompile(`==== start .*`).ReplaceAllString(s.logged(), "") // the test itself records the flags
	if shown := logged + s.ctlOutput("setting", "list") + s.ctlOutput("status", "--json"); strings.Contains(shown, "hush") {
		t.Errorf("a secret is shown:\n%s", shown)
	}
}
