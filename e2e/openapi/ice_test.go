//go:build linux

package openapi

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// ice walks GET /v1/ice, without servers and with them.
func (w *walk) ice(t *testing.T) {
	if got := fmt.Sprint(w.Ask(t, 200, "GET /v1/ice", w.alice, "")); got != "map[iceServers:[]]" {
		t.Errorf("the default is %s", got)
	}
	secret := filepath.Join(t.TempDir(), "turn")
	if err := os.WriteFile(secret, []byte("north\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	defer func(s *harness.Server) { w.Server = s }(w.Server)
	w.Server = harness.StartServer(t, "--ice-servers", "stun:turn.example.org,turn:turn.example.org?transport=tcp", "--turn-secret-file", secret)
	got := fmt.Sprint(w.Ask(t, 200, "GET /v1/ice", w.Server.People(1, "alice")["alice/1"], ""))
	if !strings.Contains(got, "credential:") || !strings.Contains(got, "urls:[turn:turn.example.org?transport=tcp]") {
		t.Errorf("with a TURN server the answer is %s", got)
	}
}
