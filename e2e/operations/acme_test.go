//go:build linux

package operations

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

const (
	acmeDomain  = "chat.rookery.test"
	acmeLife    = 15 * time.Second
	acmeExpires = "rookery_tls_certificate_expires_timestamp_seconds"
)

// pebble is Let's Encrypt's test authority on loopback, with a DNS server that resolves every
// name to 127.0.0.1.
type pebble struct {
	t               *testing.T
	directory, cert string
	public          string // the address that it validates, in place of port 443
	roots           *x509.CertPool
}

func startPebble(t *testing.T) *pebble {
	t.Helper()
	cert, key := harness.SelfSigned(t)
	api, management, dns := harness.FreeAddress(t), harness.FreeAddress(t), harness.FreeAddress(t)
	port := func(address string) uint16 { return netip.MustParseAddrPort(address).Port() }
	p := &pebble{t, fmt.Sprintf("https://localhost:%d/dir", port(api)), cert, harness.FreeAddress(t), x509.NewCertPool()}
	config := filepath.Join(t.TempDir(), "pebble.json")
	if err := os.WriteFile(config, fmt.Appendf(nil, `{"pebble": {"listenAddress": %q, "managementListenAddress": %q,
		"certificate": %q, "privateKey": %q, "tlsPort": %d, "keyAlgorithm": "ecdsa", "retryAfter": {"authz": 1, "order": 1},
		"profiles": {"default": {"validityPeriod": %d}}}}`, api, management, cert, key, port(p.public), acmeLife/time.Second), 0o600); err != nil {
		t.Fatal(err)
	}
	p.run(dns, "pebble-challtestsrv", "-dnsserver", dns, "-management", harness.FreeAddress(t), "-defaultIPv6=", "-http01=", "-https01=", "-doh=", "-tlsalpn01=")
	p.run(api, "pebble", "-config", config, "-dnsserver", dns)
	harness.Eventually(t, "pebble serves its root", func() error {
		res, err := httpsClient(&tls.Config{InsecureSkipVerify: true}).Get("https://" + management + "/roots/0")
		if err != nil {
			return err
		}
		defer res.Body.Close()
		root, err := io.ReadAll(res.Body)
		p.roots.AppendCertsFromPEM(root)
		return err
	})
	return p
}

func httpsClient(cfg *tls.Config) *http.Client {
	return &http.Client{Transport: &http.Transport{TLSClientConfig: cfg, DisableKeepAlives: true}}
}

// run starts a program and waits until it listens on the address.
func (p *pebble) run(address, program string, args ...string) {
	p.t.Helper()
	dir := harness.Make(p.t, "acme-server")
	cmd := exec.Command(filepath.Join(dir, program), args...)
	cmd.Env = []string{"PEBBLE_VA_NOSLEEP=1", "PEBBLE_AUTHZREUSE=0", "PEBBLE_WFE_NONCEREJECT=0"}
	cmd.Stderr, cmd.SysProcAttr = p.t.Output(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	harness.Eventually(p.t, program+" listens", func() error {
		c, err := net.Dial("tcp", address)
		if err == nil {
			c.Close()
		}
		return err
	})
}

// start starts a node that gets its certificate from pebble.
func (p *pebble) start(s *harness.Server) {
	s.Extra = []string{"--acme-directory", p.directory, "--acme-domain", acmeDomain, "--acme-email", "ops@rookery.test"}
	s.Begin = func(cmd *exec.Cmd) error {
		cmd.Env = append(os.Environ(), "SSL_CERT_FILE="+p.cert)
		return cmd.Start()
	}
	s.Start()
}

// balance passes the connections to the public address to the running nodes in turn. pebble
// validates three times and needs every answer, so each of three nodes must give one.
func (p *pebble) balance(nodes ...*harness.Server) {
	l, err := net.Listen("tcp", p.public)
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { l.Close() })
	go func() {
		for turn := 0; ; {
			front, err := l.Accept()
			if err != nil {
				return
			}
			for range nodes {
				turn++
				if back, err := net.Dial("tcp", nodes[turn%len(nodes)].Address); err == nil {
					go func() { _, _ = io.Copy(back, front); back.Close() }()
					go func() { _, _ = io.Copy(front, back); front.Close() }()
					break
				}
			}
		}
	}()
}

func servedCertificate(s *harness.Server, cfg *tls.Config) (*x509.Certificate, error) {
	conn, err := tls.Dial("tcp", s.Address, cfg)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return conn.ConnectionState().PeerCertificates[0], nil
}

func (p *pebble) client() *tls.Config { return &tls.Config{RootCAs: p.roots, ServerName: acmeDomain} }

// awaitShared waits until all nodes serve one valid certificate that is not old.
func (p *pebble) awaitShared(old *x509.Certificate, nodes ...*harness.Server) (shared *x509.Certificate) {
	p.t.Helper()
	harness.Within(p.t, 3*time.Minute, "the nodes share a new certificate", func() error {
		for i, s := range nodes {
			cert, err := servedCertificate(s, p.client())
			if err != nil {
				return err
			}
			if cert.Equal(old) || i > 0 && !cert.Equal(shared) {
				return fmt.Errorf("node %d serves %x", i, cert.SerialNumber)
			}
			shared = cert
		}
		return nodes[0].Metric(acmeExpires, float64(shared.NotAfter.Unix()))
	})
	return shared
}

// Three nodes behind a TCP load balancer order one certificate, renew it once for all, and keep
// it when they start without a majority.
func TestACMESharesOneCertificate(t *testing.T) {
	t.Parallel()
	p, nodes := startPebble(t), harness.StartCluster(t, 3, "--shards", "2").Nodes
	p.balance(nodes...)
	for _, s := range nodes {
		s.Kill()
	}
	for _, s := range nodes {
		p.start(s)
	}
	began := time.Now()
	first := p.awaitShared(nil, nodes...)
	renewed := p.awaitShared(first, nodes...)
	harness.Eventually(t, "a WebSocket opens through the load balancer", func() error {
		conn, _, err := websocket.Dial(t.Context(), "wss://"+p.public+"/v1/ws", &websocket.DialOptions{HTTPClient: httpsClient(p.client())})
		if err != nil {
			return err
		}
		return conn.Close(websocket.StatusNormalClosure, "")
	})
	orders := 0
	for _, s := range nodes {
		s.Kill()
		orders += strings.Count(s.Logged(), "ordering an ACME certificate")
	}
	if most := 1 + int(time.Since(began)/(acmeLife/2)); orders < 2 || orders > most {
		t.Errorf("%d orders, want 2 to %d", orders, most)
	}

	p.start(nodes[1])
	harness.Eventually(t, "a node that is alone has the certificate, also for a client without SNI", func() error {
		cert, err := servedCertificate(nodes[1], &tls.Config{InsecureSkipVerify: true})
		if err == nil && cert.NotBefore.Before(renewed.NotBefore) {
			t.Fatalf("it serves %v from %v", cert.Subject, cert.NotBefore)
		}
		return err
	})
}

// While the domain does not lead to the node, probes pass and the log gives the authority's
// reason. The node then gets its certificate without a restart.
func TestACMEReportsAFailedChallenge(t *testing.T) {
	t.Parallel()
	p, s := startPebble(t), harness.NewServer(t, "--shards", "2")
	p.start(s)
	harness.Eventually(t, "the reason is logged", func() error {
		if _, reason, _ := strings.Cut(s.Logged(), "could not validate the domain"); !strings.Contains(reason, p.public) {
			return errors.New("no line names the address")
		}
		return s.Metric(acmeExpires, 0)
	})
	res, err := httpsClient(&tls.Config{InsecureSkipVerify: true}).Get("https://" + s.Address + "/healthz")
	if err != nil || res.StatusCode != http.StatusOK {
		t.Fatalf("the probe: %v, %v", res, err)
	}
	res.Body.Close()
	p.balance(s)
	p.awaitShared(nil, s)
	s.Stop()
}
