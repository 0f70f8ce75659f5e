//go:build e2e

package e2e

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/coder/websocket"
)

// startNginx runs the first configuration on a page of the docs at an address, in front of a
// server. Only addresses and file names are replaced, and the directives in without are left out.
func startNginx(t *testing.T, s *server, page, address string, without ...string) {
	t.Helper()
	program, _ := exec.LookPath("nginx")
	doc, err := os.ReadFile("../docs/" + page)
	if err != nil {
		t.Fatal(err)
	}
	_, site, _ := strings.Cut(string(doc), "```nginx\n")
	site, _, _ = strings.Cut(site, "```")
	for _, directive := range without {
		site = strings.Replace(site, directive, "", 1)
	}
	cert, key := selfSigned(t)
	dir := t.TempDir()
	site = strings.NewReplacer("listen 443", "listen "+address, "127.0.0.1:8080", s.address, "/etc/ssl/chat/cert.pem", cert, "/etc/ssl/chat/key.pem", key,
		"/var/cache/rookery-media", filepath.Join(dir, "cache")).Replace(site)
	config := "daemon off; master_process off; pid nginx.pid; events {}\nhttp { access_log off;\n"
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		config += kind + "_temp_path .;\n"
	}
	if err := os.WriteFile(filepath.Join(dir, "nginx.conf"), []byte(config+site+"}"), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(cmp.Or(program, "/usr/sbin/nginx"), "-p", dir, "-c", "nginx.conf", "-e", "stderr")
	cmd.Stderr, cmd.SysProcAttr = t.Output(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal("nginx is missing: apt-get install nginx: ", err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
}

// Every transport works through the documented nginx configuration, and limits and URLs are
// those of the client.
func TestBehindNginx(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--trusted-proxies", "127.0.0.1", "--rate-login", "0.001/1", "--streams-per-address", "1")
	tokens := s.people(1, "alice", "bob", "carol")
	address := freeAddress(t)
	startNginx(t, s, "operators/serving.md", address)
	from := func(host byte, user string) *rest {
		dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, host)}}
		transport := &http.Transport{DialContext: dialer.DialContext, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
		t.Cleanup(transport.CloseIdleConnections)
		return &rest{base: "https://" + address, token: tokens[user+"/1"], http: &http.Client{Transport: transport, Timeout: waitTimeout}}
	}
	alice, bob, carol := from(2, "alice"), from(3, "bob"), from(4, "carol")
	var listed struct{ Nodes []struct{ URL string } }
	eventually(t, "nginx answers", func() error { return alice.call(t.Context(), "GET", "/v1/nodes", "", &listed) })
	if len(listed.Nodes) != 1 || listed.Nodes[0].URL != "wss://"+address+"/v1/ws" {
		t.Fatalf("%+v", listed)
	}

	// Each client has its own login rate, and cannot get another by forging the header.
	for i, c := range []struct {
		by   *rest
		want int
	}{{alice, 400}, {alice, 429}, {bob, 400}} {
		response, err := c.by.request(t.Context(), "POST", "/v1/devices", "{}", fmt.Sprintf("X-Forwarded-For: 192.0.2.%d", i))
		if err != nil {
			t.Fatal(err)
		}
		if response.Body.Close(); response.StatusCode != c.want {
			t.Errorf("login %d: %s", i, response.Status)
		}
	}

	conn, got, err := sayHello(t, listed.Nodes[0].URL, alice.token, &websocket.DialOptions{HTTPClient: alice.http})
	if !strings.Contains(got, `"welcome"`) {
		t.Fatalf("%q, %v", got, err)
	}
	send := func(to string) error {
		return conn.Write(t.Context(), websocket.MessageText, []byte(sendText(2, newID(), to, "hello")))
	}
	polled := make(chan error, 1)
	go func() {
		p, err := carol.poll(t.Context(), 0, "20s")
		if err == nil && len(p.Messages) != 1 {
			err = fmt.Errorf("%+v", p)
		}
		polled <- err
	}()
	// Two streams from two addresses are open at once, and their events are not buffered.
	err = bob.events(t.Context(), "", func(e event) error {
		switch e.name {
		case "drained":
			return errors.Join(send("bob"), send("carol"), <-polled)
		case "deliver":
			return carol.events(t.Context(), "", func(event) error { return context.Canceled })
		}
		return nil
	})
	if !errors.Is(err, context.Canceled) {
		t.Error(err)
	}

	// A photo is larger than nginx's default limit for bodies.
	photo, files := randomFile(1, 2<<20), mediaClient{t, alice}
	if err := files.download(files.upload("type=image", "image/jpeg", photo).ID, photo); err != nil {
		t.Error(err)
	}

	// While the node is down, nginx tells uploads and streams to retry.
	s.kill()
	files.exchange(423, "HEAD", "/v1/uploads/u", "", tusVersion)
	files.exchange(502, "HEAD", "/v1/uploads/u", "", tusVersion, "Pragma: no-cache")
	var last event
	if err := bob.events(t.Context(), "", func(e event) error { last = e; return nil }); last.retry == "" {
		t.Errorf("%+v, %v", last, err)
	}
}
