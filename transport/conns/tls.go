package conns

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/rookery-im/rookery/internal/plaintext"
)

// certificateCheck is the least time between two checks of the files.
const certificateCheck = time.Second

// TLS returns a server configuration for a certificate chain and its key. A handshake reloads
// the files if they have changed. If they are unreadable or do not match, as when only one has
// been replaced so far, the old pair stays in use.
func TLS(certFile, keyFile string, log *slog.Logger) (*tls.Config, error) {
	p := &pair{certFile: certFile, keyFile: keyFile, log: log}
	if err := p.load(); err != nil {
		return nil, err
	}
	return &tls.Config{
		MinVersion:     tls.VersionTLS12,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return p.certificate(time.Now()), nil },
	}, nil
}

// pair is a certificate and its key on disk.
type pair struct {
	// Immutable.
	certFile, keyFile string
	log               *slog.Logger

	mu      sync.Mutex
	cert    *tls.Certificate
	files   files // the files that cert came from
	bad     files // unusable files that have been logged
	checked time.Time
}

// files identifies a version of the certificate and key files.
type files [2]os.FileInfo

func (f files) same(g files) bool {
	for i := range f {
		a, b := f[i], g[i]
		if a == nil || b == nil {
			if a != b {
				return false
			}
			continue
		}
		if !os.SameFile(a, b) || a.Size() != b.Size() || !a.ModTime().Equal(b.ModTime()) {
			return false
		}
	}
	return true
}

func (p *pair) certificate(now time.Time) *tls.Certificate {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.Sub(p.checked) < certificateCheck {
		return p.cert
	}
	p.checked = now
	seen, err := p.stat()
	if err == nil && seen.same(p.files) {
		return p.cert
	}
	if err == nil {
		err = p.loadLocked(seen)
	}
	switch {
	case err == nil:
		p.log.Info("certificate reloaded", "file", p.certFile)
	case !seen.same(p.bad): // retried every time, but logged once
		p.bad = seen
		p.log.Error("cannot reload the TLS certificate; still using the old one", "err", err)
	}
	return p.cert
}

func (p *pair) load() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	seen, err := p.stat()
	if err != nil {
		return err
	}
	return p.loadLocked(seen)
}

// loadLocked reads the files. seen was taken before, so a change during the read is noticed
// next time.
func (p *pair) loadLocked(seen files) error {
	cert, err := plaintext.KeyPair(p.certFile, p.keyFile)
	if err != nil {
		return fmt.Errorf("conns: certificate: %w", err)
	}
	p.cert, p.files, p.bad = &cert, seen, files{}
	return nil
}

func (p *pair) stat() (files, error) {
	var f files
	var errs []error
	for i, name := range []string{p.certFile, p.keyFile} {
		info, err := os.Stat(name)
		if err != nil {
			errs = append(errs, fmt.Errorf("conns: certificate: %w", err))
			continue
		}
		f[i] = info
	}
	return f, errors.Join(errs...)
}
