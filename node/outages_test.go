package node

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/job"
	"github.com/rookery-im/rookery/internal/selfsigned"
	"github.com/rookery-im/rookery/internal/testing/waittest"
	"github.com/rookery-im/rookery/outbound/streak"
)

// named returns the node's problems and warnings, each on a line such as "warning file: CAUSE".
func named(t *testing.T, n *Node) (lines string) {
	t.Helper()
	s, err := n.cluster.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range s.Members[0].Problems {
		lines += "problem " + p.Kind + ": " + p.Cause + "\n"
	}
	for _, p := range s.Members[0].Warnings {
		lines += "warning " + p.Kind + ": " + p.Cause + "\n"
	}
	return lines
}

func awaitNamed(t *testing.T, n *Node, kind, cause string) {
	t.Helper()
	waittest.For(t, "the status has the "+kind, func() error {
		all := named(t, n)
		for line := range strings.Lines(all) {
			if strings.HasPrefix(line, kind+":") && strings.Contains(line, cause) {
				return nil
			}
		}
		return fmt.Errorf("%q is not in %q", cause, all)
	})
}

func awaitNotNamed(t *testing.T, n *Node, kind string) {
	t.Helper()
	waittest.Until(t, "the status has no "+kind, func() bool { return !strings.Contains(named(t, n), kind+":") })
}

func writeFile(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

var testSecret = "whsec_" + strings.Repeat("A", 44)

// The status names each of the operator's services while it is down, and no longer.
func TestStatusNamesOutages(t *testing.T) {
	t.Parallel()
	var down atomic.Bool
	backend := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if down.Load() {
			w.WriteHeader(http.StatusBadGateway)
		}
		fmt.Fprint(w, `{"allow":true}`)
	}))
	defer backend.Close()
	secret := writeFile(t, filepath.Join(t.TempDir(), "secret"), testSecret)
	n := startReady(t, func(c *Config) {
		c.Registration, c.Webhook = "webhook", Webhook{URL: backend.URL, SecretFile: secret}
		c.BeforeSend.URL, c.Events.URL, c.Events.SecretFile = backend.URL, backend.URL, secret
	})
	defer func() { _ = n.Drain() }()
	admin, api := "http://"+n.AdminAddr()+"/v1", "http://"+n.Addr()+"/v1"
	_, made := post(t, admin+"/users:bulk", "", `{"users":[{"user":"ann"},{"user":"bob"}]}`)
	_, token, _ := strings.Cut(string(made), `"token":"`)
	token, _, _ = strings.Cut(token, `"`)
	useServices := func(round int) {
		for i := range streak.Length {
			post(t, admin+"/users:bulk", "", fmt.Sprintf(`{"users":[{"user":"made%d%d"}]}`, round, i))
			post(t, api+"/users", "", fmt.Sprintf(`{"user":"new%d%d","password":"a long password"}`, round, i))
			post(t, api+"/messages", token, fmt.Sprintf(`{"id":"01935b3e-0000-7000-8000-0000000000%d%d","to":{"user":"bob"},"payload":"aGk="}`, round, i))
		}
	}
	kinds := []string{"problem before-send", "problem registration", "warning webhook"}

	down.Store(true)
	useServices(1)
	for _, kind := range kinds {
		awaitNamed(t, n, kind, "502")
	}

	down.Store(false)
	useServices(2)
	for _, kind := range kinds {
		awaitNotNamed(t, n, kind)
	}
}

// The node goes on with what it has read, so only its next start would show the damage.
func TestStatusNamesFilesThatCannotBeReadAgain(t *testing.T) {
	t.Parallel()
	pair, err := selfsigned.PEM("localhost")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	contents := map[string]string{
		"tls-cert": string(pair), "admin-tls-cert": string(pair),
		"webhook-secret-file": testSecret, "registration-webhook-secret-file": testSecret, "turn-secret-file": "a secret",
	}
	file := func(setting string) string { return writeFile(t, filepath.Join(dir, setting), contents[setting]) }
	n := startReady(t, func(c *Config) {
		c.TLSCert, c.TLSKey = file("tls-cert"), file("tls-cert")
		c.AdminLock.TLSCert, c.AdminLock.TLSKey = file("admin-tls-cert"), file("admin-tls-cert")
		c.Events.SecretFile = file("webhook-secret-file")
		c.Registration, c.Webhook = "webhook", Webhook{URL: "http://127.0.0.1:1", SecretFile: file("registration-webhook-secret-file")}
		c.Web.ICEServers, c.Web.TURNSecretFile = []string{"turn:127.0.0.1:1"}, file("turn-secret-file")
	})
	defer func() { _ = n.Drain() }()

	for setting := range contents {
		writeFile(t, filepath.Join(dir, setting), "")
	}
	for setting := range contents {
		awaitNamed(t, n, "warning file", "cannot reload "+setting)
	}

	for setting := range contents {
		file(setting)
	}
	awaitNotNamed(t, n, "warning file")
}

// A link to a disk that is not mounted must not pass for an empty folder.
func TestStatusNamesAMissingMediaDisk(t *testing.T) {
	t.Parallel()
	n := startReady(t, nil)
	defer func() { _ = n.Drain() }()
	if err := errors.Join(os.RemoveAll(n.dir.Media()), os.Symlink(filepath.Join(t.TempDir(), "absent"), n.dir.Media())); err != nil {
		t.Fatal(err)
	}
	awaitNamed(t, n, "problem media-disk", "not mounted")
}

func TestStatusNamesDroppedEvents(t *testing.T) {
	t.Parallel()
	n := startReady(t, nil)
	defer func() { _ = n.Drain() }()
	n.jobs.Overflowed(job.Webhooks)
	awaitNamed(t, n, "problem webhook", "drops webhook events")
}
