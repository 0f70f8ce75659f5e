// Package acme gets the certificates for clients from an ACME authority (RFC 8555), and shares
// them between the nodes of a cluster.
//
// Every node polls the cluster's records, and serves the certificates that it finds. When one is
// missing or due, the node that gets a lease orders it with autocert. The answer to the
// TLS-ALPN-01 challenge is a record too, so the authority may reach any node. A client's
// handshake never starts an order or waits for one.
//
// Until there is a certificate, a node serves a self-signed one, so that probes pass. Without a
// majority it serves its copy from acme/ in the data directory. A client that names no known
// domain gets the first domain's certificate.
//
// The names of the records begin with acme/1/, which is the format's version, and a hash of the
// directory URL. The rest is:
//
//	DOMAIN            the key and the certificate chain, in PEM
//	DOMAIN+token      the same for the challenge, during an order
//	DOMAIN+lease      a random name of the order; it expires
//	DOMAIN+retry      after a failed order, a retry in JSON
//	acme_account+key  the account's key, in PEM
package acme

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/acme"
	"golang.org/x/crypto/acme/autocert"

	"github.com/rookery-im/rookery/internal/selfsigned"
)

// LetsEncrypt is the directory of that authority's production service.
const LetsEncrypt = acme.LetsEncryptURL

// MaxDomains bounds Config.Domains.
const MaxDomains = 16

const (
	pollEvery     = time.Minute
	pollWhileDue  = time.Second
	recordTimeout = 5 * time.Second
	// challengeReads bounds the concurrent reads of a challenge's answer, which anyone can cause.
	challengeReads = 4
)

// Records are the values that a cluster shares. An absent record is nil.
type Records interface {
	Record(ctx context.Context, name string) ([]byte, error)
	PutRecord(ctx context.Context, name string, value []byte) error
	// CreateRecord writes a record unless it exists, and returns the value that it has afterwards.
	CreateRecord(ctx context.Context, name string, value []byte, ttl time.Duration) ([]byte, error)
	DeleteRecord(ctx context.Context, name string) error
}

// Config configures Certificates. Only Email is optional.
type Config struct {
	Domains   []string // in lower-case ASCII
	Email     string
	Directory string // the authority's URL
	Records   Records
	// Dir keeps a copy of the certificates, for a node that starts while its cluster has no leader.
	Dir string
	Log *slog.Logger
}

// Certificates holds a node's certificates. Any goroutine may call its methods.
type Certificates struct {
	cfg     Config
	started time.Time
	prefix  string // of the records' names
	copies  autocert.DirCache
	current map[string]*atomic.Pointer[tls.Certificate] // by domain
	reads   chan struct{}                               // a semaphore of challengeReads
	// placeholder is served until there is a certificate. Without it a load balancer's probes
	// would fail, and the challenge would reach no node.
	placeholder tls.Certificate
}

// New loads the local copies. It does not use the records or the network.
func New(cfg Config) (*Certificates, error) {
	placeholder, err := selfsigned.Certificate("Rookery has no ACME certificate yet")
	if err != nil {
		return nil, err
	}
	authority := fmt.Sprintf("%.8x", sha256.Sum256([]byte(cfg.Directory)))
	c := &Certificates{
		cfg: cfg, started: time.Now(),
		prefix: "acme/1/" + authority + "/", copies: autocert.DirCache(filepath.Join(cfg.Dir, "1", authority)),
		current: map[string]*atomic.Pointer[tls.Certificate]{}, reads: make(chan struct{}, challengeReads), placeholder: placeholder,
	}
	for _, domain := range cfg.Domains {
		c.current[domain] = new(atomic.Pointer[tls.Certificate])
		text, _ := c.copies.Get(context.Background(), domain) // Run replaces a missing or damaged copy
		c.current[domain].Store(parse(text))
	}
	return c, nil
}

// parse returns nil unless text is a key and its certificate.
func parse(text []byte) *tls.Certificate {
	cert, err := tls.X509KeyPair(text, text)
	if err != nil {
		return nil
	}
	return &cert
}

// TLS returns the server's configuration. A client that names none of the domains gets the
// certificate of the first.
func (c *Certificates) TLS() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1", acme.ALPNProto}, GetCertificate: c.certificate}
}

func (c *Certificates) certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	domain := strings.ToLower(hello.ServerName)
	if c.current[domain] == nil {
		domain = c.cfg.Domains[0]
	} else if slices.Equal(hello.SupportedProtos, []string{acme.ALPNProto}) {
		return c.challenge(domain)
	}
	if cert := c.current[domain].Load(); cert != nil {
		return cert, nil
	}
	return &c.placeholder, nil
}

func (c *Certificates) challenge(domain string) (*tls.Certificate, error) {
	ctx, cancel := context.WithTimeout(context.Background(), recordTimeout)
	defer cancel()
	select {
	case c.reads <- struct{}{}:
		defer func() { <-c.reads }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	text, err := c.read(ctx, domain+"+token")
	if cert := parse(text); cert != nil || err != nil {
		return cert, err
	}
	return nil, fmt.Errorf("acme: no challenge is open for %s", domain)
}

func (c *Certificates) read(ctx context.Context, key string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, recordTimeout)
	defer cancel()
	return c.cfg.Records.Record(ctx, c.prefix+key)
}

// Expires returns the earliest expiry in Unix seconds, or 0 while a domain has no certificate.
func (c *Certificates) Expires() int64 {
	var all []int64
	for _, current := range c.current {
		cert := current.Load()
		if cert == nil {
			return 0
		}
		all = append(all, cert.Leaf.NotAfter.Unix())
	}
	return slices.Min(all)
}

// Run keeps the certificate of one domain current until the context ends.
func (c *Certificates) Run(ctx context.Context, domain string) {
	var logged string
	for {
		left, err := c.load(ctx, domain)
		if err == nil && left <= 0 {
			err = c.renew(ctx, domain)
		}
		if err != nil && ctx.Err() == nil && err.Error() != logged {
			c.cfg.Log.Warn("cannot get or renew the ACME certificate", "domain", domain, "err", err)
			logged = err.Error()
		}
		if !sleep(ctx, min(max(left, pollWhileDue), pollEvery)) {
			return
		}
	}
}

// load adopts the cluster's certificate. It returns the time until the renewal, which is due
// after two thirds of the lifetime.
func (c *Certificates) load(ctx context.Context, domain string) (time.Duration, error) {
	text, err := c.read(ctx, domain)
	cert := parse(text)
	if cert == nil {
		return 0, err
	}
	leaf := cert.Leaf
	if old := c.current[domain].Load(); old == nil || !old.Leaf.Equal(leaf) {
		if err := c.copies.Put(ctx, domain, text); err != nil {
			c.cfg.Log.Warn("cannot save a copy of the ACME certificate", "domain", domain, "err", err)
		}
		c.current[domain].Store(cert)
		c.cfg.Log.Info("serving a new ACME certificate", "domain", domain, "expires", leaf.NotAfter)
	}
	return time.Until(leaf.NotAfter) - leaf.NotAfter.Sub(leaf.NotBefore)/3, nil
}

// sleep returns false if the context ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
