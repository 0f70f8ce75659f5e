package node

import (
	"crypto/tls"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/selfsigned"
)

func TestDiskProblem(t *testing.T) {
	for _, c := range []struct {
		free, media int64 // MiB
		want        string
	}{{255, 0, "is full"}, {511, 0, "nearly full ("}, {1000, 1024, "refuses media"}, {1000, 0, ""}, {2000, 1024, ""}} {
		if p := diskProblem(c.free<<20, 256<<20, c.media<<20); (p == nil) != (c.want == "") || p != nil && !strings.Contains(p.Cause, c.want) {
			t.Errorf("%+v: %+v", c, p)
		}
	}
}

// The node's open files keep working, so nothing else fails before the next checkpoint.
func TestMissingDataDirectoryIsAProblem(t *testing.T) {
	n := startReady(t, nil)
	defer func() { _ = n.Drain() }()
	identity, away := filepath.Join(n.cfg.Data, "identity"), filepath.Join(t.TempDir(), "identity")
	if err := os.Rename(identity, away); err != nil {
		t.Fatal(err)
	}
	awaitNamed(t, n, "problem disk", "deleted or moved")
}

// A certificate that lives for a day must not keep its cluster from ever being OK.
func TestCertificateProblem(t *testing.T) {
	const day = 24 * time.Hour
	for _, c := range []struct {
		age, left time.Duration
		want      bool
	}{{70 * day, 20 * day, false}, {80 * day, 10 * day, true}, {day / 2, day / 2, false}, {day, time.Hour, true}, {day, -time.Hour, true}} {
		if p := certificateProblem("clients", time.Now().Add(-c.age), time.Now().Add(c.left)); (p != nil) != c.want {
			t.Errorf("%+v: %+v", c, p)
		}
	}
}

func TestPlaceholderIsNoCertificate(t *testing.T) {
	placeholder, err := selfsigned.Certificate("placeholder")
	if err != nil {
		t.Fatal(err)
	}
	server := &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return &placeholder, nil }}
	if certificateCheck("example.org", server, "example.org")() == nil {
		t.Error("a domain without a certificate is no problem")
	}
}
