//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

func (s *server) set(name, value string) { s.t.Helper(); s.ctl("setting", "set", name, value) }

// expectSetting checks a value and its source.
func (s *server) expectSetting(name, value, source string) {
	s.t.Helper()
	var list struct {
		Settings []struct{ Name, Value, Source string }
	}
	out := s.ctlOutput("setting", "list", "--json")
	if err := json.Unmarshal([]byte(out), &list); err != nil || !slices.Contains(list.Settings, struct{ Name, Value, Source string }{name, value, source}) {
		s.t.Errorf("%s is not %q from %s (%v): %s", name, value, source, err, s.ctlOutput("setting", "list"))
	}
}

// register returns the status of a registration, or 0 if the node does not listen.
func (s *server) register(user string) int {
	c := newRest(s.address, "")
	defer c.http.CloseIdleConnections()
	response, err := c.request(s.t.Context(), "POST", "/v1/users", compact(map[string]string{"user": user, "name": user, "password": "correct horse"}), "Content-Type: application/json")
	if err != nil {
		return 0
	}
	response.Body.Close()
	return response.StatusCode
}

// startClosed starts a node whose own registration is open. Its first answer must be a refusal.
func (s *server) startClosed() {
	s.t.Helper()
	s.start()
	for status, until := 0, time.Now().Add(time.Minute); status != http.StatusForbidden; {
		if status = s.register("early"); status/100 != 0 && status != http.StatusForbidden && status != http.StatusServiceUnavailable || time.Now().After(until) {
			s.t.Fatalf("a registration at the start got %d", status)
		}
		<-time.After(2 * time.Millisecond)
	}
	s.waitReady()
}

// Sessions and actors that exist obey a change as soon as the command returns, on every loop.
func TestSettingsApplyAtOnce(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--shards", "4", "--loops", "2", "--rate-login", "100/100")
	tokens := s.people(1, "alice", "bob", "carol")
	alice, carol := s.groupDevice(t, tokens["alice/1"]).byWebSocket(), s.groupDevice(t, tokens["carol/1"]).byWebSocket()
	toBob := func() string { return fmt.Sprintf(`{"id":%q,"to":{"user":"bob"},"payload":"aGk="}`, newID()) }
	for range 5 {
		alice.do("POST /v1/messages", toBob(), nil)
	}
	group, path := alice.create("carol")
	files := s.mediaClient(alice.rest.token)
	file := files.upload("name=a", "application/octet-stream", randomFile(1, 2000)).ID

	s.ctlFails("permanently deletes", "setting", "set", "mailbox-entries", "4")
	s.ctl("setting", "set", "mailbox-entries", "4", "--yes")
	alice.refused("mailbox_full", "POST /v1/messages", toBob())
	s.ctl("setting", "unset", "mailbox-entries")
	alice.do("POST /v1/messages", toBob(), nil)
	if page, err := s.client(tokens["bob/1"]).poll(t.Context(), 0, "0s"); err != nil || strings.Count(compact(page), "aGk=") != 6 {
		t.Errorf("bob does not have all 6 messages: %s, %v", compact(page), err)
	}

	s.set("group-members", "2")
	alice.refused("failed_precondition", "PUT"+path+"/members/bob", `{}`)
	alice.refused("failed_precondition", "POST /v1/groups", `{"name":"Three","members":["bob","carol"]}`)
	s.set("group-deliveries", "1")
	eventually(t, "the group is at its limit", func() error {
		if err := alice.try("POST /v1/messages", groupMessage(group, "hi"), nil); problemCode(err) != "rate_limited" {
			return fmt.Errorf("a send got %w", err)
		}
		return nil
	})

	s.set("vault-size", "1 KiB")
	files.refused(413, "a vault may keep 1024", "PUT", "/v1/vault", vaultBody(0, file))
	for _, name := range []string{"media-quota", "media-document-size"} {
		s.set(name, "1Ki")
		files.refused(413, "1024", "POST", "/v1/media?name=b", string(randomFile(2, 2000)), "Content-Type: application/octet-stream")
		s.ctl("setting", "unset", name)
	}
	files.expect(file, randomFile(1, 2000))

	s.set("rate-sends", "0.01/1")
	for _, d := range []*groupDevice{alice, carol} {
		d.write("%s", sendText(2, newID(), "bob", "one"))
		d.write("%s", sendText(3, newID(), "bob", "two"))
		d.await("error rate_limited")
	}
	s.set("rate-requests", "0.01/1")
	alice.do("GET /v1/users/bob", "", nil)
	alice.refused("rate_limited", "GET /v1/users/bob", "")
	s.ctl("setting", "unset", "rate-requests")
	alice.do("GET /v1/users/bob", "", nil)

	s.set("log-level", "ERROR")
	before := strings.Count(s.logged(), "admin action")
	s.ctl("invite")
	s.set("log-level", "info")
	s.ctl("invite")
	eventually(t, "only the last two actions are logged", func() error {
		if got := strings.Count(s.logged(), "admin action") - before; got != 2 {
			return fmt.Errorf("%d are", got)
		}
		return nil
	})

	s.expectSetting("rate-sends", "0.01/1", "cluster")
	s.expectSetting("rate-login", "100/100", "flag")
	s.ctlFails("needs a restart", "setting", "set", "shards", "8")
	s.ctlFails("did you mean registration?", "setting", "set", "registraton", "closed")
	s.ctlFails("must be between 4 and", "setting", "set", "mailbox-entries", "1", "--yes")
	s.ctlFails("a URL to ask is needed", "setting", "set", "registration", "webhook")
	s.ctlFails("webhook-secret-file", "setting", "set", "webhook-url", "https://127.0.0.1/events")
}

// A node that has only the secret gets its URL from the cluster. Events that wait follow the URL.
func TestSettingsMoveTheWebhook(t *testing.T) {
	t.Parallel()
	broken, good := newEventReceiver(t, 0), newEventReceiver(t, 1000)
	s := startServer(t, "--shards", "2", "--webhook-secret-file", good.flags[5])
	s.set("webhook-events", "user.created")
	s.people(1, "unreported")
	s.set("webhook-url", broken.flags[3]+"/?key=hush")
	s.people(1, "alice")
	eventually(t, "the event is refused", func() error {
		if len(broken.recorded()) == 0 {
			return fmt.Errorf("no request has come to %s", broken.flags[3])
		}
		return nil
	})
	s.expectSetting("webhook-url", broken.flags[3]+"/?(hidden)", "cluster")
	s.set("webhook-url", "")
	s.people(1, "unreported2")
	s.set("webhook-url", good.flags[3])
	s.people(1, "bob")
	good.awaitEvents(2)
	if got := strings.Join(good.events(), ""); strings.Count(got, "user.created") != 2 || !strings.Contains(got, "alice") || !strings.Contains(got, "bob") {
		t.Errorf("the receiver got %s", got)
	}
	if strings.Contains(s.logged(), "hush") {
		t.Error("the log has the URL's query")
	}

	// A typo in the URL fills the queue beyond its size, and loses no event.
	typo := "http://" + freeAddress(t)
	s.ctlFails("connection refused", "setting", "set", "webhook-url", typo)
	s.ctl("setting", "set", "webhook-url", typo, "--yes")
	s.ctl("setting", "set", "webhook-queue-size", "4KiB", "--yes")
	const users = 100
	for i := range users {
		s.people(1, fmt.Sprint("user", i))
	}
	s.set("webhook-url", good.flags[3])
	good.awaitEvents(2 + users)
}

// Closed registration reaches gateways, nodes that join or were down, and restored clusters.
func TestClusterSettingsReachEveryNode(t *testing.T) {
	t.Parallel()
	hooks := newEventReceiver(t, 1000)
	c := startCluster(t, 3, "--shards", "2", "--registration", "open", "--webhook-secret-file", hooks.flags[5])
	first, down := c.nodes[0], c.nodes[2]
	gateway := c.add("--roles", "gateway", "--registration", "invite")
	gateway.set("history", "90d")
	expectDifference := func(want bool) {
		t.Helper()
		if _, text, _ := first.status(); strings.Contains(text, `"setting": "registration"`) != want {
			t.Errorf("registration should differ: %v, but the status is %s", want, text)
		}
	}
	expectDifference(true)
	down.stop()
	if out := gateway.ctlOutput("setting", "set", "registration", "closed"); !strings.Contains(out, "Node 3 has not") || strings.Count(out, "has not") != 1 {
		t.Errorf("only node 3 should be pending: %s", out)
	}
	for _, s := range []*server{first, c.nodes[1], gateway} {
		if status := s.register("late"); status != http.StatusForbidden {
			t.Errorf("a registration got %d", status)
		}
	}
	down.startClosed()
	expectDifference(false)

	gateway.set("webhook-url", hooks.flags[3]) // a gateway needs no secret
	secret := []string{"--webhook-secret-file=" + hooks.flags[5]}
	lacking := c.add(secret...)
	lacking.restartWithout(secret)
	lacking.expectSetting("registration", "closed", "cluster")
	if _, text, _ := first.status(); !strings.Contains(text, "cannot apply a setting") || !strings.Contains(lacking.logged(), "cannot apply a setting") {
		t.Errorf("the node without the secret does not say so: %s", text)
	}
	first.set("rate-sends", "5/50") // that node's problem blocks no other change
	first.ctl("setting", "unset", "webhook-url")
	c.awaitReplicated()

	saved := t.TempDir()
	first.ctl("backup", "--to", saved)
	first.ctl("setting", "unset", "rate-sends")
	for _, s := range c.nodes {
		s.kill()
	}
	for source, command := range map[string][]string{
		"cluster": {"restore", "--from", saved},
		"default": {"recover", "--yes", "--from", first.dataDir(), "--from", c.nodes[1].dataDir(), "--from", down.dataDir()},
	} {
		data := t.TempDir()
		offline(t, 0, "shards", append(command, "--data", data)...)
		s := newServerIn(t, data)
		s.startClosed()
		s.expectSetting("history", "90d", "cluster")
		s.expectSetting("rate-sends", map[string]string{"cluster": "5/50", "default": "128/1024"}[source], source)
	}
}

// An edit that a cluster setting hides, and months written as minutes, are named wherever the operator looks.
func TestSettingsWarn(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--shards", "1")
	expect := func(text string, wants ...string) {
		t.Helper()
		for _, want := range wants {
			if !strings.Contains(text, want) {
				t.Errorf("%q is not in:\n%s", want, text)
			}
		}
	}
	s.set("registration", "open")
	s.set("group-members", "7") // hides only a default
	expect(s.ctlOutput("setting", "set", "history", "6m"), "WARNING: node 1: history is 6m0s")

	s.stop()
	s.extra = []string{"--registration", "closed", "--time-to-live", "1m"}
	s.start()
	s.waitReady()
	warnings := []string{"`rookery ctl setting unset registration`", "history is 6m0s", "time-to-live is 1m0s"}
	expect(s.ctlOutput("status", "--check", "--wait", "1m"), warnings...)
	expect(s.logged(), append(warnings, "registration=open")...)

	s.ctl("setting", "unset", "registration")
	s.set("history", "6mo")
	s.expectSetting("history", "180d", "cluster")
	if out := s.ctlOutput("status"); strings.Count(out, "WARNING") != 1 {
		t.Errorf("want only the warning of time-to-live:\n%s", out)
	}
}
