package endpoint

import (
	"encoding/pem"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// Every form of an address gives the base of its URLs, and anything else is refused.
func TestParse(t *testing.T) {
	for address, want := range map[string]string{
		"localhost:80": "http://localhost:80", "[::1]:8080": "http://[::1]:8080", "ws://a.example": "http://a.example",
		"wss://a.example/chat/v1/ws": "https://a.example/chat", "https://a.example:8443/": "https://a.example:8443",
		"": "", "localhost": "", "::1": "", "ftp://a.example": "", "https://a.example?token=x": "", "https://me:secret@a.example": "", "a b:80": "",
	} {
		e, err := Parse(address, nil)
		if (err != nil) != (want == "") || err == nil && e.URL() != want || err != nil && strings.Contains(err.Error(), "secret") {
			t.Errorf("%q gives %q, %v", address, e.URL(), err)
		}
	}
}

// One connection shows whether an address works, and otherwise what to change.
func TestReach(t *testing.T) {
	start := func(begin func(*httptest.Server)) (*httptest.Server, string) {
		s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != SocketPath {
				http.NotFound(w, r)
				return
			}
			w.WriteHeader(http.StatusSwitchingProtocols)
		}))
		s.Config.ErrorLog = log.New(io.Discard, "", 0)
		begin(s)
		t.Cleanup(s.Close)
		return s, s.Listener.Addr().String()
	}
	_, plain := start((*httptest.Server).Start)
	server, secure := start((*httptest.Server).StartTLS)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	stopped, closed := start((*httptest.Server).Start)
	stopped.Close()
	_, port, _ := net.SplitHostPort(plain)

	for _, c := range []struct {
		addresses string
		ca        []byte
		down      int
		want      string // in the error
	}{
		{addresses: plain},
		{addresses: secure, ca: ca},
		{addresses: closed + "," + plain, down: 1},
		{addresses: closed, want: "connection refused"},
		{addresses: secure, want: "use https://"},
		{addresses: "https://" + plain, want: "use http://"},
		{addresses: plain + ",https://" + secure, want: "--ca"},
		{addresses: "http://127.0.0.1:" + port + "/other", want: "returned status 404"},
	} {
		var given []Endpoint
		for address := range strings.SplitSeq(c.addresses, ",") {
			e, err := Parse(address, c.ca)
			if err != nil {
				t.Fatal(err)
			}
			given = append(given, e)
		}
		all, down, err := Reach(t.Context(), given)
		switch {
		case c.want != "":
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: got %v, want %q", c.addresses, err, c.want)
			}
		case err != nil || len(all) != len(given) || len(down) != c.down || all[0].IP.String() == closed:
			t.Errorf("%s: got %v, %v, %v", c.addresses, all, down, err)
		}
	}
}
