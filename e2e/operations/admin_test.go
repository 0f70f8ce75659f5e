//go:build linux

package operations

import (
	"crypto/tls"
	"errors"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// If an admin token is set, every admin request needs the token, except for the health probes and the admin page's files.
// `rookery ctl` can send the token.
func TestAdminLock(t *testing.T) {
	const token = "only-the-operator-knows"
	tokenFile, address := filepath.Join(t.TempDir(), "token"), harness.FreeAddress(t)
	cert, key := harness.SelfSigned(t)
	s := harness.NewServer(t, "--shards", "2", "--admin", address, "--admin-token-file", tokenFile, "--admin-tls-cert", cert, "--admin-tls-key", key, "--log-level", "debug")
	write := func(text string) {
		if err := os.WriteFile(tokenFile, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("\n")
	if out, err := exec.CommandContext(t.Context(), harness.Binary(), s.Args...).CombinedOutput(); err == nil || !strings.Contains(string(out), "admin-token-file") {
		t.Fatalf("with an empty token: %v: %s", err, out)
	}
	write("\ufeff" + token + "\r\n")
	s.Restart()

	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	call := func(route, bearer string) int {
		method, path, _ := strings.Cut(route, " ")
		r, _ := http.NewRequestWithContext(t.Context(), method, "https://"+address+path, nil)
		r.Header.Set("Authorization", "Bearer "+bearer)
		a, err := client.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer a.Body.Close()
		return a.StatusCode
	}
	for route, open := range map[string]bool{
		"GET /": true, "GET /healthz": true, "GET /readyz": true, "GET /servingz": true,
		"GET /metrics": false, "GET /debug/pprof/": false, "GET /v1/overview": false, "POST /debug/gc": false,
	} {
		if none, wrong, right := call(route, ""), call(route, token+"x"), call(route, token); right != 200 || none != wrong || (none == 401) == open {
			t.Errorf("%s: %d without a token, %d with a wrong one, %d with the right one", route, none, wrong, right)
		}
	}

	other, _ := harness.SelfSigned(t)
	named := "https://" + strings.Replace(address, "127.0.0.1", "localhost", 1)
	s.Ctl("--admin", named, "--admin-ca", cert, "--admin-token-file", tokenFile, "backup", "--to", filepath.Join(t.TempDir(), "backup"))
	s.Ctl("--admin", address, "--admin-tls-cert", cert, "--admin-token-file", tokenFile, "status")
	s.CtlFails("admin token", "--admin", named, "--admin-ca", cert, "backup", "--to", filepath.Join(t.TempDir(), "backup"))
	s.CtlFails("admin token", "--admin", named, "--admin-ca", cert, "status", "--check", "--wait", "1h")
	s.CtlFails("--admin-ca", "--admin", named, "status", "--check", "--wait", "1h")
	s.CtlFails("not the one", "--admin", address, "--admin-tls-cert", other, "status")
	s.CtlFails("requires TLS", "--admin", address, "status")
	if strings.Contains(s.Logged(), token) {
		t.Error("the log has the token")
	}
}

// `status --check` reports each of a series of faults.
func TestStatusCheck(t *testing.T) {
	c := harness.StartCluster(t, 3, "--shards", "16")
	first, third := c.Nodes[0], c.Nodes[2]
	ok := func() { t.Helper(); first.Ctl("status", "--check", "--wait", "1m") }
	says := func(want string) {
		t.Helper()
		first.CtlFails(want, "status", "--check")
		first.Ctl("status")
	}
	ok()
	first.CtlFails("not leaving", "node", "remove", "3", "--cancel")
	first.CtlFails("still leaving", "node", "remove", "3", "--wait", "1ms")
	first.Ctl("node", "remove", "3", "--cancel")
	ok()
	third.WaitReady()

	third.Ctl("drain")
	says("node 3: it is drained")
	third.Kill()
	says("unreachable")

	third.Extra = []string{"--disk-reserve", harness.ReserveThatNearlyFills(t)}
	third.Start()
	harness.Eventually(t, "the disk is reported", func() error {
		if text, _ := first.Operator([]string{"status"}); !strings.HasPrefix(text, "DEGRADED: node 3: its disk is nearly full") {
			return errors.New(text)
		}
		return nil
	})
	third.Kill()
	third.Extra = nil
	third.Start()
	third.Ctl("status", "--check", "--wait", "1m")
}

// A gateway that was stopped must not abort a rolling restart, but one that has crashed must.
func TestStatusCheckWithoutGateway(t *testing.T) {
	c := harness.StartCluster(t, 3, "--shards", "2")
	first, gateway := c.Nodes[0], c.Add("--roles", "gateway")
	alice := c.People(1, "alice", "bob")["alice/1"]
	first.Ctl("status", "--check", "--wait", "1m")

	gateway.Stop()
	first.Ctl("status", "--check", "--wait", "10s")

	gateway.Start()
	gateway.WaitReady()
	harness.AwaitMembers(t, c.Nodes...)
	gateway.Client(alice).Send(t, "bob", "back")
	gateway.Kill()
	first.CtlFails("unreachable", "status", "--check")
}
