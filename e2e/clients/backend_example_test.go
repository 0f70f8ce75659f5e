//go:build linux

package clients

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// The steps of docs/developers/backend.md: a user logs in through the example, finds its welcome, and gets
// the bot's answer.
func TestBackendExample(t *testing.T) {
	t.Parallel()
	dir, address := t.TempDir(), harness.FreeAddress(t)
	program := filepath.Join(dir, "backend")
	build := exec.CommandContext(t.Context(), "go", "build", "-trimpath", "-buildvcs=false", "-o", program, harness.Path("examples/backend"))
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build the example: %v\n%s", err, out)
	}
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	secret := write("webhook.secret", "whsec_"+base64.StdEncoding.EncodeToString([]byte(harness.NewID())))
	s := harness.StartServer(t, "--shards", "4", "--registration", "closed", "--webhook-url", "http://"+address+"/webhook",
		"--webhook-secret-file", secret, "--webhook-events", "message.accepted", "--webhook-users", "bot")
	write("api.key", s.APIKey())

	example := exec.CommandContext(t.Context(), program, "-rookery", "http://"+s.Address, "-listen", address)
	example.Dir, example.Stderr = dir, t.Output()
	if err := example.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = example.Wait() }) // the test's context has killed it

	var device struct{ Token string }
	harness.Eventually(t, "alice logs in", func() error {
		response, err := http.PostForm("http://"+address+"/login", url.Values{"user": {"alice"}})
		if err != nil {
			return err
		}
		defer response.Body.Close()
		return json.NewDecoder(response.Body).Decode(&device)
	})
	alice := s.GroupDevice(t, device.Token).ByWebSocket()
	alice.Do("POST /v1/messages", fmt.Sprintf(`{"id":%q,"to":{"user":"bot"},"payload":"aGk="}`, harness.NewID()), nil)
	alice.Expect(harness.DirectMessages, "1 bot: Welcome, alice!", "2 bot: You said: hi")

	unsigned, err := http.Post("http://"+address+"/webhook", "application/json", strings.NewReader(`{"type":"message.accepted"}`))
	if err != nil {
		t.Fatal(err)
	}
	defer unsigned.Body.Close()
	if unsigned.StatusCode != http.StatusUnauthorized {
		t.Errorf("an unsigned event got %s", unsigned.Status)
	}
}
