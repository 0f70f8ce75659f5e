//go:build linux

package operations

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// refusingBackend refuses every message and every registration.
func refusingBackend(t *testing.T) string {
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"allow":false,"reason":"the backend says no"}`)
	}))
	t.Cleanup(backend.Close)
	return backend.URL
}

func fileWith(t *testing.T, content string) string {
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func restartWithout(s *harness.Server, args []string) {
	s.T.Helper()
	s.Stop()
	s.Args = slices.DeleteFunc(s.Args, func(arg string) bool { return slices.Contains(args, arg) })
	s.Restart()
}

// Nodes that are given only the secrets inherit the first node's hooks and backups. A node that lacks the secrets
// refuses registrations, and makes no unencrypted backups.
func TestJoinedNodesDoTheServicesWork(t *testing.T) {
	t.Parallel()
	receiver, backend, backups := harness.NewEventReceiver(t, 1000), refusingBackend(t), t.TempDir()
	secrets := []string{
		"--webhook-secret-file=" + receiver.Flags[5], "--registration-webhook-secret-file=" + receiver.Flags[5],
		"--backup-key-file=" + fileWith(t, harness.NewID()),
	}
	service := []string{
		"--registration=webhook", "--registration-webhook=" + backend, "--before-send-url=" + backend, "--before-send-on-failure=allow",
		"--webhook-url=" + receiver.Flags[3], "--webhook-events=user.created", "--backup-to=" + backups, "--backup-every=1s",
	}
	c := &harness.Cluster{T: t, DefaultRegistration: true}
	first := c.Add(slices.Concat([]string{"--shards=6"}, secrets, service)...)
	second, third := c.Add(secrets...), c.Add(secrets...)
	c.AwaitReplicated()

	token := c.People(1, strings.Fields("alice bob c d e f g h i j k l")...)["alice/1"]
	receiver.AwaitEvents(12)
	second.AwaitSend(token, "the backend says no")
	alice := second.GroupDevice(t, token).ByWebSocket()
	toBob := func() string { return fmt.Sprintf(`{"id":%q,"to":{"user":"bob"},"payload":"aGk="}`, harness.NewID()) }
	alice.Refused("permission_denied", "POST /v1/messages", toBob())
	second.Register("mallory")
	if asked, err := second.Measure("rookery_registration_webhook_seconds_count"); asked != 1 {
		t.Errorf("the second node has asked about %v registrations: %v", asked, err)
	}

	restartWithout(third, secrets)
	first.AwaitStatus("lacks backup-key-file (for backup-to)")
	first.CtlFails("lacks", "status", "--check")
	third.AwaitSend(token, "unchecked")
	if status := third.Register("mallory"); status != http.StatusForbidden {
		t.Errorf("a registration without the secret got %d", status)
	}
	first.People(1, strings.Fields("m n o p q r s t u v w x")...)
	receiver.AwaitEvents(24)
	if status := first.CtlOutput("status"); strings.Contains(status, "no key") {
		t.Errorf("a node would make backups without the key:\n%s", status)
	}

	// The other nodes keep the settings that they inherited from the first node, until the operator unsets them.
	restartWithout(first, service)
	first.AwaitStatus("no longer in any node's configuration")
	second.ExpectSetting("registration", "webhook", "cluster")
	second.AwaitSend(token, "the backend says no")
	for _, name := range []string{"registration", "before-send-url", "webhook-url", "backup-to"} {
		first.CtlFails("on node 2, 3 from", "setting", "unset", name)
		first.Ctl("setting", "unset", name, "--yes")
	}
	first.Ctl("status", "--check", "--wait", "1m")
	third.AwaitSend(token, "order")
	alice.Do("POST /v1/messages", toBob(), nil)
	second.ExpectSetting("backup-to", "", "default")
	harness.NewREST(third.Address, "").SignUp(t, "welcome", third.CtlOutput("invite"))
}

// One node's hook, short time-to-live or webhook, and an internal gateway, leave the other nodes as they are.
func TestOneNodesSettingsStayThere(t *testing.T) {
	t.Parallel()
	receiver := harness.NewEventReceiver(t, 1000)
	secret, webhook := "--webhook-secret-file="+receiver.Flags[5], "--webhook-url="+receiver.Flags[3]
	c := harness.StartCluster(t, 3, "--shards=3", secret, webhook)
	first, second, third := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	token := c.People(1, "alice", "bob")["alice/1"]

	third.Stop()
	third.Args = append(third.Args, "--before-send-url="+refusingBackend(t), "--time-to-live=1s")
	third.Restart()
	third.AwaitSend(token, "the backend says no")
	third.ExpectSetting("time-to-live", "30d", "cluster")
	first.AwaitSend(token, "order")
	if status := first.CtlOutput("status", "--check", "--wait", "1m"); !strings.Contains(status, "settings differ") {
		t.Errorf("the status does not warn:\n%s", status)
	}

	gateway := c.Add("--roles=gateway", "--web-app=false", "--directory", "--before-send-url=")
	second.ExpectSetting("directory", "false", "default")
	gateway.Stop()
	restartWithout(first, []string{webhook})
	restartWithout(second, []string{webhook})
	first.Ctl("node", "remove", "3", "--yes")
	for _, s := range []*harness.Server{first, second} {
		for name, value := range map[string]string{"web-app": "true", "directory": "false", "webhook-url": "", "before-send-url": "", "time-to-live": "30d"} {
			s.ExpectSetting(name, value, "default")
		}
	}
}

// Removing an inherited value needs --yes. Without the webhook-users filter, the bot's webhook would get all users'
// messages.
func TestARepeatedUnsetDoesNothingMore(t *testing.T) {
	t.Parallel()
	receiver := harness.NewEventReceiver(t, 1000)
	secret := "--webhook-secret-file=" + receiver.Flags[5]
	c := &harness.Cluster{T: t}
	first := c.Add("--shards=1", secret, "--webhook-url="+receiver.Flags[3], "--webhook-users=bot")
	second := c.Add(secret)
	second.WaitReady()

	first.Set("webhook-users", "bot,helper")
	first.Ctl("setting", "unset", "webhook-users")
	first.CtlFails(`on node 2 from "bot" to no filter`, "setting", "unset", "webhook-users")
	second.ExpectSetting("webhook-users", "bot", "cluster")

	first.Set("webhook-users", "bot,helper")
	for range 2 {
		first.Ctl("setting", "unset", "webhook-users", "--yes")
		first.ExpectSetting("webhook-users", "bot", "flag")
		second.ExpectSetting("webhook-users", "", "default")
	}
	first.Ctl("setting", "unset", "webhook-users")
}

// A node is started with a very short --time-to-live by mistake. If the node is a gateway, lowering the cluster's
// time-to-live must still require confirmation. If the node is restored from a backup, the flag must not take effect.
func TestALimitFallsOnlyAfterAQuestion(t *testing.T) {
	t.Parallel()
	const stray = "--time-to-live=1ms"
	c := &harness.Cluster{T: t}
	first := c.Add("--shards=2")
	c.Add("--roles=gateway", stray).CtlFails("from 30d to 7d", "setting", "set", "time-to-live", "7d")

	users := harness.NewAbsentUsers(first)
	users.Send(first)
	saved := filepath.Join(t.TempDir(), "backup")
	first.Ctl("backup", "--to", saved)
	restored := harness.NewServer(t, stray)
	restored.Restore(saved)
	restored.Stop()
	restored.Restart()
	restored.ExpectSetting("time-to-live", "30d", "cluster")
	users.ExpectNothingLost(restored)
	restored.CtlFails("from 30d to 1ms", "setting", "unset", "time-to-live")
	restored.Ctl("setting", "unset", "time-to-live", "--yes")
	restored.ExpectSetting("time-to-live", "1ms", "flag")
}
