//go:build linux

package clients

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// Every transport works through the documented nginx configuration. Limits apply to the client's address, and URLs use
// the address that the client called.
func TestBehindNginx(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--trusted-proxies", "127.0.0.1", "--rate-login", "0.001/1", "--streams-per-address", "1")
	tokens := s.People(1, "alice", "bob", "carol")
	address := harness.FreeAddress(t)
	harness.StartNginx(t, s, "operators/serving.md", address)
	from := func(host byte, user string) *harness.REST {
		dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, host)}}
		transport := &http.Transport{DialContext: dialer.DialContext, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
		t.Cleanup(transport.CloseIdleConnections)
		return &harness.REST{Base: "https://" + address, Token: tokens[user+"/1"], HTTP: &http.Client{Transport: transport, Timeout: harness.WaitTimeout}}
	}
	alice, bob, carol := from(2, "alice"), from(3, "bob"), from(4, "carol")
	var listed struct{ Nodes []struct{ URL string } }
	harness.Eventually(t, "nginx answers", func() error { return alice.Call(t.Context(), "GET", "/v1/nodes", "", &listed) })
	if len(listed.Nodes) != 1 || listed.Nodes[0].URL != "wss://"+address+"/v1/ws" {
		t.Fatalf("%+v", listed)
	}

	// Each client has its own login rate, and cannot get another by forging the header.
	for i, c := range []struct {
		by   *harness.REST
		want int
	}{{alice, 400}, {alice, 429}, {bob, 400}} {
		response, err := c.by.Request(t.Context(), "POST", "/v1/devices", "{}", fmt.Sprintf("X-Forwarded-For: 192.0.2.%d", i))
		if err != nil {
			t.Fatal(err)
		}
		if response.Body.Close(); response.StatusCode != c.want {
			t.Errorf("login %d: %s", i, response.Status)
		}
	}

	conn, got, err := harness.SayHello(t, listed.Nodes[0].URL, alice.Token, &websocket.DialOptions{HTTPClient: alice.HTTP})
	if !strings.Contains(got, `"welcome"`) {
		t.Fatalf("%q, %v", got, err)
	}
	send := func(to string) error {
		return conn.Write(t.Context(), websocket.MessageText, []byte(harness.SendText(2, harness.NewID(), to, "hello")))
	}
	polled := make(chan error, 1)
	go func() {
		p, err := carol.Poll(t.Context(), 0, "20s")
		if err == nil && len(p.Messages) != 1 {
			err = fmt.Errorf("%+v", p)
		}
		polled <- err
	}()
	// Two streams from two addresses are open at once, and their events are not buffered.
	err = bob.Events(t.Context(), "", func(e harness.Event) error {
		switch e.Name {
		case "drained":
			return errors.Join(send("bob"), send("carol"), <-polled)
		case "deliver":
			return carol.Events(t.Context(), "", func(harness.Event) error { return context.Canceled })
		}
		return nil
	})
	if !errors.Is(err, context.Canceled) {
		t.Error(err)
	}

	// A photo is larger than nginx's default limit for bodies.
	photo, files := harness.RandomFile(1, 2<<20), harness.MediaClient{T: t, REST: alice}
	if err := files.Download(files.Upload("type=image", "image/jpeg", photo).ID, photo); err != nil {
		t.Error(err)
	}

	// While the node is down, nginx tells uploads and streams to retry.
	s.Kill()
	files.Exchange(423, "HEAD", "/v1/uploads/u", "", harness.TusVersion)
	files.Exchange(502, "HEAD", "/v1/uploads/u", "", harness.TusVersion, "Pragma: no-cache")
	var last harness.Event
	if err := bob.Events(t.Context(), "", func(e harness.Event) error { last = e; return nil }); last.Retry == "" {
		t.Errorf("%+v, %v", last, err)
	}
}
