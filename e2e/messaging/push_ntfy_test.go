//go:build linux

package messaging

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// ntfy is a real UnifiedPush server on loopback, and a device that decrypts what arrives there.
type ntfy struct {
	t                *testing.T
	program, address string

	keys      string // the device's, as JSON
	encrypted io.Writer
	decrypted *bufio.Scanner
}

// newNtfy starts the device, but not the server.
func newNtfy(t *testing.T) *ntfy {
	t.Helper()
	n := &ntfy{t: t, program: harness.Make(t, "push-server"), address: harness.FreeAddress(t)}

	device := exec.Command("node", "--import", "tsx", "test/push-device.ts")
	device.Dir = harness.NodeProject(t, "web")
	var err error
	if n.encrypted, err = device.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	output, err := device.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	n.decrypted = bufio.NewScanner(output)
	n.run(device)
	n.keys = n.deviceLine()
	return n
}

func (n *ntfy) run(cmd *exec.Cmd) {
	n.t.Helper()
	cmd.Stderr, cmd.SysProcAttr = n.t.Output(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
}

func (n *ntfy) deviceLine() string {
	n.t.Helper()
	if !n.decrypted.Scan() {
		n.t.Fatalf("the device has ended: %v", n.decrypted.Err())
	}
	return n.decrypted.Text()
}

// start starts the server. With this configuration and no environment, it uses no other address.
func (n *ntfy) start() {
	n.t.Helper()
	config := filepath.Join(n.t.TempDir(), "server.yml")
	text := fmt.Sprintf("listen-http: %q\nvisitor-request-limit-burst: 100000\nlog-level: warn\n", n.address)
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		n.t.Fatal(err)
	}
	cmd := exec.Command(n.program, "serve", "--config", config)
	cmd.Env = []string{"HOME=" + filepath.Dir(config)}
	n.run(cmd)
	harness.Eventually(n.t, "ntfy answers", func() error { _, err := n.stored("nobody"); return err })
}

// subscription is the body of PUT /v1/push, as a browser's PushSubscription gives it.
func (n *ntfy) subscription(topic string) string {
	return fmt.Sprintf(`{"webPush":{"endpoint":"http://%s/up%s?up=1","expirationTime":null,"keys":%s}}`, n.address, topic, n.keys)
}

// stored returns a topic's messages in base64.
func (n *ntfy) stored(topic string) (messages []string, err error) {
	response, err := http.Get("http://" + n.address + "/up" + topic + "/json?poll=1")
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	for decoder := json.NewDecoder(response.Body); decoder.More(); {
		var m struct{ Message, Encoding, Error string }
		if err := decoder.Decode(&m); err != nil || m.Encoding != "base64" {
			return nil, fmt.Errorf("ntfy gave %+v: %v", m, err)
		}
		messages = append(messages, m.Message)
	}
	return messages, nil
}

// expect waits until a topic has as many notifications as are wanted. They must be the wanted
// ones, each given as its type and conversation. It returns their JSON.
func (n *ntfy) expect(topic string, want ...string) (texts []string) {
	n.t.Helper()
	var messages, got []string
	harness.Eventually(n.t, fmt.Sprintf("%s has %q", topic, want), func() (err error) {
		if messages, err = n.stored(topic); err == nil && len(messages) < len(want) {
			err = fmt.Errorf("it has %d", len(messages))
		}
		return err
	})
	for _, m := range messages {
		fmt.Fprintln(n.encrypted, m)
		text := n.deviceLine()
		var p struct {
			Type         string
			Conversation harness.Conversation
		}
		if err := json.Unmarshal([]byte(text), &p); err != nil {
			n.t.Fatalf("%q: %v", text, err)
		}
		texts, got = append(texts, text), append(got, p.Type+" "+p.Conversation.Peer())
	}
	if !slices.Equal(got, want) {
		n.t.Fatalf("%s got %q, want %q", topic, texts, want)
	}
	return texts
}
