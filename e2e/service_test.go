//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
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

// awaitSend waits until a message to bob gets an answer with this text.
func (s *server) awaitSend(token, want string) {
	s.t.Helper()
	eventually(s.t, "a send gets "+want, func() error {
		got := fmt.Sprint(s.rest("POST /v1/messages", token, fmt.Sprintf(`{"id":%q,"to":{"user":"bob"},"payload":"aGk="}`, newID())))
		if !strings.Contains(got, want) {
			return fmt.Errorf("it gets %s", got)
		}
		return nil
	})
}

func (s *server) restartWithout(args []string) {
	s.t.Helper()
	s.stop()
	s.args = slices.DeleteFunc(s.args, func(arg string) bool { return slices.Contains(args, arg) })
	s.restart()
}

// Nodes that have only the secrets do the first node's work. One without them does none of it less safely.
func TestJoinedNodesDoTheServicesWork(t *testing.T) {
	t.Parallel()
	receiver, backend, backups := newEventReceiver(t, 1000), refusingBackend(t), t.TempDir()
	secrets := []string{
		"--webhook-secret-file=" + receiver.flags[5], "--registration-webhook-secret-file=" + receiver.flags[5],
		"--backup-key-file=" + fileWith(t, newID()),
	}
	service := []string{
		"--registration=webhook", "--registration-webhook=" + backend, "--before-send-url=" + backend, "--before-send-on-failure=allow",
		"--webhook-url=" + receiver.flags[3], "--webhook-events=user.created", "--backup-to=" + backups, "--backup-every=1s",
	}
	c := &cluster{t: t}
	first := c.add(slices.Concat([]string{"--shards=6"}, secrets, service)...)
	second, third := c.add(secrets...), c.add(secrets...)
	c.awaitReplicated()

	token := c.people(1, strings.Fields("alice bob c d e f g h i j k l")...)["alice/1"]
	receiver.awaitEvents(12)
	second.awaitSend(token, "the backend says no")
	alice := second.groupDevice(t, token).byWebSocket()
	toBob := func() string { return fmt.Sprintf(`{"id":%q,"to":{"user":"bob"},"payload":"aGk="}`, newID()) }
	alice.refused("permission_denied", "POST /v1/messages", toBob())
	second.register("mallory")
	if asked, err := second.measure("rookery_registration_webhook_seconds_count"); asked != 1 {
		t.Errorf("the second node has asked about %v registrations: %v", asked, err)
	}

	third.restartWithout(secrets)
	first.awaitStatus("lacks backup-key-file (for backup-to)")
	first.ctlFails("lacks", "status", "--check")
	third.awaitSend(token, "unchecked")
	if status := third.register("mallory"); status != http.StatusForbidden {
		t.Errorf("a registration without the secret got %d", status)
	}
	first.people(1, strings.Fields("m n o p q r s t u v w x")...)
	receiver.awaitEvents(24)
	if status := first.ctlOutput("status"); strings.Contains(status, "no key") {
		t.Errorf("a node would make backups without the key:\n%s", status)
	}

	// The others keep what they have inherited, until the operator ends it.
	first.restartWithout(service)
	first.awaitStatus("no node states any longer")
	second.expectSetting("registration", "webhook", "cluster")
	second.awaitSend(token, "the backend says no")
	for _, name := range []string{"registration", "before-send-url", "webhook-url", "backup-to"} {
		first.ctlFails("on node 2, 3 from", "setting", "unset", name)
		first.ctl("setting", "unset", name, "--yes")
	}
	first.ctl("status", "--check", "--wait", "1m")
	third.awaitSend(token, "order")
	alice.do("POST /v1/messages", toBob(), nil)
	second.expectSetting("backup-to", "", "default")
	if status := third.register("welcome"); status != http.StatusCreated {
		t.Errorf("an open registration got %d", status)
	}
}

// One node's hook, short time-to-live or webhook, and an internal gateway, leave the other nodes as they are.
func TestOneNodesSettingsStayThere(t *testing.T) {
	t.Parallel()
	receiver := newEventReceiver(t, 1000)
	secret, webhook := "--webhook-secret-file="+receiver.flags[5], "--webhook-url="+receiver.flags[3]
	c := startCluster(t, 3, "--shards=3", secret, webhook)
	first, second, third := c.nodes[0], c.nodes[1], c.nodes[2]
	token := c.people(1, "alice", "bob")["alice/1"]

	third.stop()
	third.args = append(third.args, "--before-send-url="+refusingBackend(t), "--time-to-live=1s")
	third.restart()
	third.awaitSend(token, "the backend says no")
	third.expectSetting("time-to-live", "30d", "cluster")
	first.awaitSend(token, "order")
	if status := first.ctlOutput("status", "--check", "--wait", "1m"); !strings.Contains(status, "settings differ") {
		t.Errorf("the status does not warn:\n%s", status)
	}

	gateway := c.add("--roles=gateway", "--web-app=false", "--directory", "--before-send-url=")
	second.expectSetting("directory", "false", "default")
	gateway.stop()
	first.restartWithout([]string{webhook})
	second.restartWithout([]string{webhook})
	first.ctl("node", "remove", "3", "--yes")
	for _, s := range []*server{first, second} {
		for name, value := range map[string]string{"web-app": "true", "directory": "false", "webhook-url": "", "before-send-url": "", "time-to-live": "30d"} {
			s.expectSetting(name, value, "default")
		}
	}
}

// Only --yes ends a copied value. Without the filter, the bot's webhook would get everybody's messages.
func TestARepeatedUnsetDoesNothingMore(t *testing.T) {
	t.Parallel()
	receiver := newEventReceiver(t, 1000)
	secret := "--webhook-secret-file=" + receiver.flags[5]
	c := &cluster{t: t}
	first := c.add("--shards=1", secret, "--webhook-url="+receiver.flags[3], "--webhook-users=bot")
	second := c.add(secret)
	second.waitReady()

	first.set("webhook-users", "bot,helper")
	first.ctl("setting", "unset", "webhook-users")
	first.ctlFails(`on node 2 from "bot" to no filter`, "setting", "unset", "webhook-users")
	second.expectSetting("webhook-users", "bot", "cluster")

	first.set("webhook-users", "bot,helper")
	for range 2 {
		first.ctl("setting", "unset", "webhook-users", "--yes")
		first.expectSetting("webhook-users", "bot", "flag")
		second.expectSetting("webhook-users", "", "default")
	}
	first.ctl("setting", "unset", "webhook-users")
}

// A stray time-to-live neither hides the question on a gateway, nor takes effect in a restore.
func TestALimitFallsOnlyAfterAQuestion(t *testing.T) {
	t.Parallel()
	const stray = "--time-to-live=1ms"
	c := &cluster{t: t}
	first := c.add("--shards=2")
	c.add("--roles=gateway", stray).ctlFails("from 30d to 7d", "setting", "set", "time-to-live", "7d")

	users := newAbsentUsers(first)
	users.send(first)
	saved := filepath.Join(t.TempDir(), "backup")
	first.ctl("backup", "--to", saved)
	restored := newServer(t, stray)
	restored.restore(saved)
	restored.stop()
	restored.restart()
	restored.expectSetting("time-to-live", "30d", "cluster")
	users.expectNothingLost(restored)
	restored.ctlFails("from 30d to 1ms", "setting", "unset", "time-to-live")
	restored.ctl("setting", "unset", "time-to-live", "--yes")
	restored.expectSetting("time-to-live", "1ms", "flag")
}

// An upgrade changes no value. Release 0.5 has passed on every setting, and 0.4 none.
func TestAnUpgradeKeepsTheSettings(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]struct{ registration, source, timeToLive string }{
		"0.4": {"open", "default", "30d"}, "0.5": {"closed", "cluster", "7d"}, "0.6": {"closed", "cluster", "7d"},
	} {
		t.Run(name, func(t *testing.T) {
			c := &cluster{t: t, begin: running(release(name).server(t))}
			first := c.add("--shards=2", "--registration=closed", "--time-to-live=7d")
			second := c.add()
			c.restartAllAs(binary(t))
			expectKept := func() {
				t.Helper()
				second.expectSetting("registration", want.registration, want.source)
				for _, s := range slices.Concat(first.serviceSettings(), second.serviceSettings()) {
					if s.Name == "time-to-live" && s.Value != want.timeToLive {
						t.Errorf("%+v, want %s", s, want.timeToLive)
					}
				}
			}

			expectKept()
			first.awaitStatus("the upgrade is not finalized")
			first.expectUpgradeStatus("Every node supports")
			second.ctl("upgrade", "finalize")
			eventually(t, "the warning has ended", func() error {
				if status := first.ctlOutput("status"); strings.Contains(status, "not finalized") {
					return errors.New(status)
				}
				return nil
			})
			first.set("directory", "true")
			expectKept()
		})
	}
}
