package acme

import (
	"context"
	"crypto/tls"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"
)

// An order at this directory fails without any network traffic.
const directory, version1 = "unused://authority", "1/0f746558c95579ac/"

type records map[string][]byte

func (r records) Record(_ context.Context, name string) ([]byte, error) { return r[name], nil }
func (r records) DeleteRecord(_ context.Context, name string) error     { delete(r, name); return nil }

func (r records) PutRecord(_ context.Context, name string, value []byte) error {
	r[name] = value
	return nil
}

func (r records) CreateRecord(_ context.Context, name string, value []byte, _ time.Duration) ([]byte, error) {
	if r[name] == nil {
		r[name] = value
	}
	return r[name], nil
}

func open(t *testing.T, dir string, r records) *Certificates {
	t.Helper()
	c, err := New(Config{Domains: []string{"a.test", "b.test"}, Directory: directory, Records: r, Dir: dir, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// The first format of the local copy and of the record must stay readable.
func TestOpensVersion1(t *testing.T) {
	text, err := os.ReadFile("testdata/" + version1 + "a.test")
	if err != nil {
		t.Fatal(err)
	}
	fromRecord := open(t, t.TempDir(), records{"acme/" + version1 + "a.test": text})
	if left, err := fromRecord.load(t.Context(), "a.test"); err != nil || left <= 0 {
		t.Fatal(left, err)
	}
	for _, c := range []*Certificates{fromRecord, open(t, "testdata", nil)} {
		for name, want := range map[string]bool{"A.test": true, "": true, "other.test": true, "b.test": false} {
			if cert, err := c.certificate(&tls.ClientHelloInfo{ServerName: name}); err != nil || (cert.Leaf.Subject.CommonName == "fixture") != want {
				t.Errorf("%q gets the wrong certificate: %v", name, err)
			}
		}
	}
}

// Authorities limit orders, so the lease and the pause after a failure hold for every node.
func TestOrdersArePaced(t *testing.T) {
	const name = "acme/" + version1 + "a.test"
	r := records{name + "+lease": []byte("another"), name + "+retry": []byte(`{"failures":9,"notBefore":"2020-01-01T00:00:00Z"}`)}
	renew := func() error { return open(t, t.TempDir(), r).renew(t.Context(), "a.test") }
	if err := renew(); err != nil || r[name+"+lease"] == nil {
		t.Fatalf("another node's lease was ignored: %v", err)
	}
	delete(r, name+"+lease")
	if err := renew(); err == nil || !strings.Contains(err.Error(), "attempt 10, next in 24h") || r[name+"+lease"] != nil {
		t.Fatalf("%v, with the lease %q", err, r[name+"+lease"])
	}
	if err := renew(); err != nil {
		t.Fatalf("the pause was ignored: %v", err)
	}
}

// An operator who has corrected the DNS restarts a node, and does not wait for a day.
func TestRestartShortensThePause(t *testing.T) {
	next := time.Now().Add(23 * time.Hour).Format(time.RFC3339)
	c := open(t, t.TempDir(), records{"acme/" + version1 + "a.test+retry": []byte(`{"failures":20,"notBefore":"` + next + `"}`)})
	for running, want := range map[time.Duration]bool{time.Minute: true, 2 * time.Hour: false} {
		c.started = time.Now().Add(-running)
		if _, ok, err := c.mayOrder(t.Context(), "a.test"); ok != want || err != nil {
			t.Errorf("an hour after the failure, on a node that has run for %v: %v, %v", running, ok, err)
		}
	}
}
