package client_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/client"
	"github.com/rookery-im/rookery/internal/testing/waittest"
)

// A newcomer copies the README's first example, so it must compile and be the encrypted echo bot that the text promises.
func TestReadmeExample(t *testing.T) {
	t.Parallel()
	n := newNode(t)
	startReadmeExample(t, n.url())

	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	register(ctx, n.url(), "alice")
	alice, err := client.Open(ctx, client.Config{URL: n.url(), User: "alice", Password: "correct horse", Store: client.NewMemoryStore(), Encrypt: true})
	if err != nil {
		t.Fatal(err)
	}
	defer alice.Close()
	waitForKeys(t, n.url(), "echo")
	if _, err := alice.Send(ctx, client.Text("echo", "hello")); err != nil {
		t.Fatal(err)
	}
	for {
		event, err := alice.Next(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if m, ok := event.(*client.Message); ok {
			if m.From.User != "echo" || string(m.Payload) != "hello" || m.Protection != client.Encrypted {
				t.Fatalf("got %q from %s with protection %v, want the encrypted echo", m.Payload, m.From, m.Protection)
			}
			return
		}
	}
}

// startReadmeExample builds the first Go block for the node at url, and runs it until the test ends.
func startReadmeExample(t *testing.T, url string) {
	readme, err := os.ReadFile("README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, source, _ := strings.Cut(string(readme), "```go\n")
	source, _, _ = strings.Cut(source, "```")
	const documented = "http://127.0.0.1:8080"
	if !strings.Contains(source, documented) {
		t.Fatalf("the README's first Go block does not connect to %s", documented)
	}
	program := filepath.Join(t.TempDir(), "echo")
	if err := os.WriteFile(program+".go", []byte(strings.ReplaceAll(source, documented, url)), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("go", "build", "-ldflags=-s -w", "-o", program, program+".go").CombinedOutput(); err != nil {
		t.Fatalf("build the example: %v\n%s", err, out)
	}
	bot := exec.CommandContext(t.Context(), program)
	bot.Dir, bot.Stderr = filepath.Dir(program), t.Output()
	if err := bot.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = bot.Wait() })
}

// waitForKeys waits until a user has published keys. It asks by REST, because a client would cache the answer that there are none.
func waitForKeys(t *testing.T, url, user string) {
	var login struct{ Token string }
	post := func(path, body string) []byte {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		req.Close = true
		if login.Token != "" {
			req.Header.Set("Authorization", "Bearer "+login.Token)
		}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		answer, err := io.ReadAll(resp.Body)
		if err != nil {
			t.Fatal(err)
		}
		return answer
	}
	register(t.Context(), url, "observer")
	if err := json.Unmarshal(post("/v1/devices", `{"user":"observer","password":"correct horse"}`), &login); err != nil {
		t.Fatal(err)
	}
	certified := regexp.MustCompile(`"certificate":"[^"]`)
	waittest.For(t, user+" has keys", func() error {
		if answer := post("/v1/identities", `{"users":["`+user+`"]}`); !certified.Match(answer) {
			return fmt.Errorf("the directory has %s", answer)
		}
		return nil
	})
}
