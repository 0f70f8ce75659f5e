//go:build linux

package operations

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// startClosed starts a node whose own registration is open. Its first answer must be a refusal.
func startClosed(s *harness.Server) {
	s.T.Helper()
	s.Start()
	for status, until := 0, time.Now().Add(time.Minute); status != http.StatusForbidden; {
		if status = s.Register("early"); status/100 != 0 && status != http.StatusForbidden && status != http.StatusServiceUnavailable || time.Now().After(until) {
			s.T.Fatalf("a registration at the start got %d", status)
		}
		<-time.After(2 * time.Millisecond)
	}
	s.WaitReady()
}

// Existing sessions and actors on every event loop apply a changed setting as soon as the command returns.
func TestSettingsApplyAtOnce(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "4", "--loops", "2", "--rate-login", "100/100")
	tokens := s.People(1, "alice", "bob", "carol")
	alice, carol := s.GroupDevice(t, tokens["alice/1"]).ByWebSocket(), s.GroupDevice(t, tokens["carol/1"]).ByWebSocket()
	toBob := func() string { return fmt.Sprintf(`{"id":%q,"to":{"user":"bob"},"payload":"aGk="}`, harness.NewID()) }
	for range 5 {
		alice.Do("POST /v1/messages", toBob(), nil)
	}
	group, path := alice.Create("carol")
	files := s.MediaClient(alice.REST.Token)
	file := files.Upload("name=a", "application/octet-stream", harness.RandomFile(1, 2000)).ID

	s.CtlFails("permanently deletes", "setting", "set", "mailbox-entries", "4")
	s.Ctl("setting", "set", "mailbox-entries", "4", "--yes")
	alice.Refused("mailbox_full", "POST /v1/messages", toBob())
	s.Ctl("setting", "unset", "mailbox-entries")
	alice.Do("POST /v1/messages", toBob(), nil)
	if page, err := s.Client(tokens["bob/1"]).Poll(t.Context(), 0, "0s"); err != nil || strings.Count(harness.JSON(page), "aGk=") != 6 {
		t.Errorf("bob does not have all 6 messages: %s, %v", harness.JSON(page), err)
	}

	s.Set("group-members", "2")
	alice.Refused("failed_precondition", "PUT"+path+"/members/bob", `{}`)
	alice.Refused("failed_precondition", "POST /v1/groups", `{"name":"Three","members":["bob","carol"]}`)
	s.Set("group-deliveries", "1")
	harness.Eventually(t, "the group is at its limit", func() error {
		if err := alice.Try("POST /v1/messages", harness.GroupMessage(group, "hi"), nil); harness.ProblemCode(err) != "rate_limited" {
			return fmt.Errorf("a send got %w", err)
		}
		return nil
	})

	s.Set("vault-size", "1 KiB")
	files.Refused(413, "a vault may keep 1024", "PUT", "/v1/vault", harness.VaultBody(0, file))
	for _, name := range []string{"media-quota", "media-document-size"} {
		s.Set(name, "1Ki")
		files.Refused(413, "1024", "POST", "/v1/media?name=b", string(harness.RandomFile(2, 2000)), "Content-Type: application/octet-stream")
		s.Ctl("setting", "unset", name)
	}
	files.Expect(file, harness.RandomFile(1, 2000))

	s.Set("rate-sends", "0.01/1")
	for _, d := range []*harness.GroupDevice{alice, carol} {
		d.Write("%s", harness.SendText(2, harness.NewID(), "bob", "one"))
		d.Write("%s", harness.SendText(3, harness.NewID(), "bob", "two"))
		d.Await("error rate_limited")
	}
	s.Set("rate-requests", "0.01/1")
	alice.Do("GET /v1/users/bob", "", nil)
	alice.Refused("rate_limited", "GET /v1/users/bob", "")
	s.Ctl("setting", "unset", "rate-requests")
	alice.Do("GET /v1/users/bob", "", nil)

	s.Set("log-level", "ERROR")
	before := strings.Count(s.Logged(), "admin action")
	s.Ctl("invite")
	s.Set("log-level", "info")
	s.Ctl("invite")
	harness.Eventually(t, "only the last two actions are logged", func() error {
		if got := strings.Count(s.Logged(), "admin action") - before; got != 2 {
			return fmt.Errorf("%d are", got)
		}
		return nil
	})

	s.ExpectSetting("rate-sends", "0.01/1", "cluster")
	s.ExpectSetting("rate-login", "100/100", "flag")
	s.CtlFails("needs a restart", "setting", "set", "shards", "8")
	s.CtlFails("did you mean registration?", "setting", "set", "registraton", "closed")
	s.CtlFails("must be between 4 and", "setting", "set", "mailbox-entries", "1", "--yes")
	s.CtlFails("a webhook URL is needed", "setting", "set", "registration", "webhook")
	s.CtlFails("webhook-secret-file", "setting", "set", "webhook-url", "https://127.0.0.1/events")
}

// A node that has only the secret gets its URL from the cluster. Events that wait follow the URL.
func TestSettingsMoveTheWebhook(t *testing.T) {
	t.Parallel()
	broken, good := harness.NewEventReceiver(t, 0), harness.NewEventReceiver(t, 1000)
	s := harness.StartServer(t, "--shards", "2", "--webhook-secret-file", good.Flags[5])
	s.Set("webhook-events", "user.created")
	s.People(1, "unreported")
	s.Set("webhook-url", broken.Flags[3]+"/?key=hush")
	s.People(1, "alice")
	harness.Eventually(t, "the event is refused", func() error {
		if len(broken.Recorded()) == 0 {
			return fmt.Errorf("no request has come to %s", broken.Flags[3])
		}
		return nil
	})
	s.ExpectSetting("webhook-url", broken.Flags[3]+"/?(hidden)", "cluster")
	s.Set("webhook-url", "")
	s.People(1, "unreported2")
	s.Set("webhook-url", good.Flags[3])
	s.People(1, "bob")
	good.AwaitEvents(2)
	if got := strings.Join(good.Events(), ""); strings.Count(got, "user.created") != 2 || !strings.Contains(got, "alice") || !strings.Contains(got, "bob") {
		t.Errorf("the receiver got %s", got)
	}
	if strings.Contains(s.Logged(), "hush") {
		t.Error("the log has the URL's query")
	}

	// A typo in the URL fills the queue beyond its size, and loses no event.
	typo := "http://" + harness.FreeAddress(t)
	s.CtlFails("connection refused", "setting", "set", "webhook-url", typo)
	s.Ctl("setting", "set", "webhook-url", typo, "--yes")
	s.Ctl("setting", "set", "webhook-queue-size", "4KiB", "--yes")
	const users = 100
	for i := range users {
		s.People(1, fmt.Sprint("user", i))
	}
	s.Set("webhook-url", good.Flags[3])
	good.AwaitEvents(2 + users)
}

// Closed registration reaches gateways, nodes that join or were down, and restored clusters.
func TestClusterSettingsReachEveryNode(t *testing.T) {
	t.Parallel()
	hooks := harness.NewEventReceiver(t, 1000)
	c := harness.StartCluster(t, 3, "--shards", "2", "--registration", "open", "--webhook-secret-file", hooks.Flags[5])
	first, down := c.Nodes[0], c.Nodes[2]
	gateway := c.Add("--roles", "gateway", "--registration", "invite")
	gateway.Set("history", "90d")
	expectDifference := func(want bool) {
		t.Helper()
		if _, text, _ := first.Status(); strings.Contains(text, `"setting": "registration"`) != want {
			t.Errorf("registration should differ: %v, but the status is %s", want, text)
		}
	}
	expectDifference(true)
	down.Stop()
	if out := gateway.CtlOutput("setting", "set", "registration", "closed"); !strings.Contains(out, "Node 3 has not") || strings.Count(out, "has not") != 1 {
		t.Errorf("only node 3 should be pending: %s", out)
	}
	for _, s := range []*harness.Server{first, c.Nodes[1], gateway} {
		if status := s.Register("late"); status != http.StatusForbidden {
			t.Errorf("a registration got %d", status)
		}
	}
	startClosed(down)
	expectDifference(false)

	gateway.Set("webhook-url", hooks.Flags[3]) // a gateway needs no secret
	secret := []string{"--webhook-secret-file=" + hooks.Flags[5]}
	lacking := c.Add(secret...)
	restartWithout(lacking, secret)
	lacking.ExpectSetting("registration", "closed", "cluster")
	if _, text, _ := first.Status(); !strings.Contains(text, "cannot apply a setting") || !strings.Contains(lacking.Logged(), "cannot apply a setting") {
		t.Errorf("the node without the secret does not say so: %s", text)
	}
	first.Set("rate-sends", "5/50") // that node's problem blocks no other change
	first.Ctl("setting", "unset", "webhook-url")
	c.AwaitReplicated()

	saved := t.TempDir()
	first.Ctl("backup", "--to", saved)
	first.Ctl("setting", "unset", "rate-sends")
	for _, s := range c.Nodes {
		s.Kill()
	}
	for source, command := range map[string][]string{
		"cluster": {"restore", "--from", saved},
		"default": {"recover", "--yes", "--from", first.DataDir(), "--from", c.Nodes[1].DataDir(), "--from", down.DataDir()},
	} {
		data := t.TempDir()
		harness.RunOffline(t, 0, "shards", append(command, "--data", data)...)
		s := harness.NewServerIn(t, data)
		startClosed(s)
		s.ExpectSetting("history", "90d", "cluster")
		s.ExpectSetting("rate-sends", map[string]string{"cluster": "5/50", "default": "128/1024"}[source], source)
	}
}

// The status and the log warn about a flag that a cluster setting overrides, and about a duration such as 6m, which
// means minutes and not months.
func TestSettingsWarn(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "1")
	expect := func(text string, wants ...string) {
		t.Helper()
		for _, want := range wants {
			if !strings.Contains(text, want) {
				t.Errorf("%q is not in:\n%s", want, text)
			}
		}
	}
	s.Set("registration", "open")
	s.Set("group-members", "7") // hides only a default
	expect(s.CtlOutput("setting", "set", "history", "6m"), "WARNING: node 1: history is 6m0s")

	s.Stop()
	s.Extra = []string{"--registration", "closed", "--time-to-live", "1m"}
	s.Start()
	s.WaitReady()
	warnings := []string{"`rookery ctl setting unset registration`", "history is 6m0s", "time-to-live is 1m0s"}
	expect(s.CtlOutput("status", "--check", "--wait", "1m"), warnings...)
	expect(s.Logged(), append(warnings, "registration=open")...)

	s.Ctl("setting", "unset", "registration")
	s.Set("history", "6mo")
	s.ExpectSetting("history", "180d", "cluster")
	if out := s.CtlOutput("status"); strings.Count(out, "WARNING") != 1 {
		t.Errorf("want only the warning of time-to-live:\n%s", out)
	}
}
