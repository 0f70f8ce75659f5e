package acme

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"golang.org/x/crypto/acme"
	"golang.org/x/crypto/acme/autocert"

	"github.com/rookery-im/rookery/internal/redact"
)

const (
	orderTimeout   = 2 * time.Minute
	leaseLife      = orderTimeout + 2*recordTimeout
	requestRetries = 5
	responseMax    = 1 << 20
)

// retryAfter is the cluster's pause after each failed order; the last repeats. Authorities limit
// failed validations, and this makes five in the first hour. Let's Encrypt pauses a name that
// keeps failing more often than once a day.
var retryAfter = []time.Duration{
	10 * time.Second, time.Minute, 10 * time.Minute, 30 * time.Minute,
	time.Hour, 2 * time.Hour, 4 * time.Hour, 8 * time.Hour, 24 * time.Hour,
}

// pauseAfterRestart bounds the pause for a node that has started since the failure, so that an
// operator who has removed the cause need not wait for a day.
const pauseAfterRestart = 30 * time.Minute

// retry is the state of a domain whose last order failed.
type retry struct {
	Failures  uint      `json:"failures"`
	NotBefore time.Time `json:"notBefore"`
}

func pauseAfter(failures uint) time.Duration {
	return retryAfter[min(max(failures, 1), uint(len(retryAfter)))-1]
}

// mayOrder reports whether the pause after the last failure is over.
func (c *Certificates) mayOrder(ctx context.Context, domain string) (r retry, ok bool, err error) {
	text, err := c.read(ctx, domain+"+retry")
	_ = json.Unmarshal(text, &r) // without a valid record there is no pause
	pause := pauseAfter(r.Failures)
	failed := r.NotBefore.Add(-pause)
	if failed.Before(c.started) {
		pause = min(pause, pauseAfterRestart)
	}
	return r, err == nil && time.Since(failed) >= pause, err
}

// renew orders a certificate, unless another node is doing so or an order has just failed.
func (c *Certificates) renew(running context.Context, domain string) (err error) {
	ctx, cancel := context.WithTimeout(running, orderTimeout)
	defer cancel()
	after, cancelAfter := context.WithTimeout(running, orderTimeout+recordTimeout) // for the outcome of an order that timed out
	defer cancelAfter()
	if _, ok, err := c.mayOrder(ctx, domain); !ok {
		return err
	}
	records, name, self := c.cfg.Records, c.prefix+domain, rand.Text()
	if holder, err := records.CreateRecord(ctx, name+"+lease", []byte(self), leaseLife); err != nil || string(holder) != self {
		return err
	}
	defer func() {
		err = errors.Join(err, records.DeleteRecord(after, name+"+token"), records.DeleteRecord(after, name+"+lease"))
	}()
	// The previous holder may have finished since these were read.
	r, ok, err := c.mayOrder(ctx, domain)
	if left, loadErr := c.load(ctx, domain); !ok || loadErr != nil || left > 0 {
		return errors.Join(err, loadErr)
	}
	c.cfg.Log.Info("ordering an ACME certificate", "domain", domain, "directory", redact.URL(c.cfg.Directory))
	if err = c.order(ctx, domain); err == nil {
		return records.DeleteRecord(after, name+"+retry")
	}
	pause := pauseAfter(r.Failures + 1)
	r = retry{r.Failures + 1, time.Now().Add(pause)}
	text, _ := json.Marshal(r) // a number and the present time
	return errors.Join(fmt.Errorf("attempt %d, next in %v: %w", r.Failures, pause, err), records.PutRecord(after, name+"+retry", text))
}

// order gets a certificate and stores it. It uses a new autocert.Manager each time, because a
// lasting one would renew without the lease and report no failure. A Manager cannot be stopped,
// but once ctx has ended it reaches neither the records nor the authority.
func (c *Certificates) order(ctx context.Context, domain string) error {
	o := &orderIO{ctx: ctx, certs: c, domain: domain}
	m := &autocert.Manager{Prompt: autocert.AcceptTOS, Email: c.cfg.Email, Cache: o, Client: &acme.Client{
		DirectoryURL: c.cfg.Directory, UserAgent: "rookery", HTTPClient: &http.Client{Transport: o}, RetryBackoff: requestBackoff,
	}}
	done := make(chan error, 1)
	go func() {
		// The cipher suite selects an ECDSA key.
		_, err := m.GetCertificate(&tls.ClientHelloInfo{ServerName: domain, CipherSuites: []uint16{tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256}})
		done <- err
	}()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case err := <-done:
		if detail := o.failure.Load(); detail != nil {
			return fmt.Errorf("the CA could not validate the domain; its port 443 must be routed to these nodes: %s", *detail)
		} else if failed, ok := errors.AsType[*url.Error](err); ok {
			return &url.Error{Op: failed.Op, URL: redact.URL(failed.URL), Err: failed.Err}
		} else if err != nil {
			return err
		}
	}
	if left, err := c.load(ctx, domain); err != nil || left > 0 {
		return err
	}
	return errors.New("the new certificate is already due for renewal: check this node's clock")
}

// requestBackoff does not wait for a rate limit, which can last days, so that it is reported.
func requestBackoff(n int, _ *http.Request, res *http.Response) time.Duration {
	if n > requestRetries || res != nil && res.StatusCode == http.StatusTooManyRequests {
		return -1
	}
	return time.Duration(n) * time.Second / 2
}

// orderIO is the autocert.Cache and the http.RoundTripper of one order.
type orderIO struct {
	ctx     context.Context
	certs   *Certificates
	domain  string
	failure atomic.Pointer[string] // why the challenge failed, which autocert does not return
}

// Get hides the certificate that is to be replaced.
func (o *orderIO) Get(_ context.Context, key string) ([]byte, error) {
	if key == o.domain {
		return nil, autocert.ErrCacheMiss
	}
	value, err := o.certs.read(o.ctx, key)
	if err == nil && len(value) == 0 {
		err = autocert.ErrCacheMiss
	}
	return value, err
}

// Put retries, because autocert ignores its error and a new certificate would be lost.
func (o *orderIO) Put(_ context.Context, key string, value []byte) error {
	for o.ctx.Err() == nil && o.certs.cfg.Records.PutRecord(o.ctx, o.certs.prefix+key, value) != nil {
		sleep(o.ctx, pollWhileDue)
	}
	return o.ctx.Err()
}

// Delete leaves the challenge to renew. autocert may call it during the next order.
func (*orderIO) Delete(context.Context, string) error { return nil }

func (o *orderIO) RoundTrip(r *http.Request) (*http.Response, error) {
	res, err := http.DefaultTransport.RoundTrip(r.WithContext(o.ctx))
	if err != nil {
		return nil, err
	}
	body, err := io.ReadAll(http.MaxBytesReader(nil, res.Body, responseMax))
	if err = errors.Join(err, res.Body.Close()); err != nil {
		return nil, err
	}
	var authorization struct {
		Challenges []struct{ Error *struct{ Detail string } }
	}
	_ = json.Unmarshal(body, &authorization) // most responses are something else
	for _, c := range authorization.Challenges {
		if c.Error != nil {
			o.failure.Store(&c.Error.Detail)
		}
	}
	res.Body = io.NopCloser(bytes.NewReader(body))
	return res, nil
}
