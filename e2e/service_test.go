//go:build e2e

package e2e

import (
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

	// The settings end on the nodes that keep running too.
	first.restartWithout(service)
	first.ctl("status", "--check", "--wait", "1m")
	third.awaitSend(token, "order")
	alice.do("POST /v1/messages", toBob(), nil)
	second.expectSetting("backup-to", "", "default")
	if status := third.register("welcome"); status != http.StatusCreated {
		t.Errorf("an open registration got %d", status)
	}
}

// Nothing is inherited while a rollback is possible, and the operator learns beforehand what will be.
func TestFinalizeListsInheritedSettings(t *testing.T) {
	t.Parallel()
	c := &cluster{t: t, begin: running(release("0.4").server(t))}
	first := c.add("--shards=2", "--registration=closed", "--time-to-live=7d",
		"--webhook-url="+refusingBackend(t)+"/?key=hush", "--webhook-secret-file="+eventSecretFile(t))
	second := c.add()
	c.restartAllAs(binary(t))
	second.expectSetting("registration", "open", "default")
	first.expectSetting("time-to-live", "30d", "cluster")

	first.expectUpgradeStatus("Every node supports")
	for _, command := range []string{"status", "finalize"} {
		out := second.ctlOutput("upgrade", command)
		for _, want := range []string{
			"node 1:\n  time-to-live: from 30d to 7d, which deletes sooner\n\n",
			"node 2:\n  registration: from open to closed\n", "/?(hidden)\n", "until the node has webhook-secret-file",
		} {
			if !strings.Contains(out, want) {
				t.Errorf("upgrade %s lacks %q:\n%s", command, want, out)
			}
		}
	}
	second.awaitStatus("lacks webhook-secret-file")
	second.expectSetting("registration", "closed", "cluster")
	second.expectSetting("time-to-live", "7d", "cluster")
}
