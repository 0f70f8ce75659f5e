// Package webhooks sends events to the operator's receiver. It is the handler of the job queue
// job.Webhooks; docs/developers/webhooks.md describes the requests. It also calls the before-send hook.
// The webhook that approves registrations is transport/auth/webhook.
package webhooks

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/rookery-im/rookery/internal/domain/job"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/outbound/callout"
	"github.com/rookery-im/rookery/outbound/signing"
	"github.com/rookery-im/rookery/outbound/streak"
)

// Config configures a Sender.
type Config struct {
	// URL is the receiver's for Send. The operator chose it, so it may be in a private network.
	// It may be empty if only SendTo is used.
	URL string
	// Secrets returns the current signing secrets. It must not wait.
	Secrets func() signing.Secrets
	Log     *slog.Logger
}

// CheckURL returns why a receiver's URL cannot be used. The error does not quote it.
func CheckURL(address string) error {
	switch u, err := url.Parse(address); {
	case err != nil || u.Scheme != "https" && u.Scheme != "http" || u.Hostname() == "":
		return errors.New("must be an https:// or http:// URL with a host")
	case u.Fragment != "":
		return errors.New("must not contain a #fragment")
	}
	return nil
}

// Sender posts events. It is safe for concurrent use.
type Sender struct {
	cfg       Config
	transport *http.Transport
	failures  streak.Failures
}

// New returns a Sender.
func New(cfg Config) *Sender {
	return &Sender{cfg: cfg, transport: newTransport(limits.WebhookWorkers)}
}

func newTransport(connections int) *http.Transport {
	return &http.Transport{
		Proxy:       httpsProxy,
		DialContext: (&net.Dialer{Timeout: limits.JobTimeout}).DialContext, TLSHandshakeTimeout: limits.JobTimeout,
		MaxIdleConnsPerHost: connections, MaxConnsPerHost: connections, IdleConnTimeout: time.Minute,
		MaxResponseHeaderBytes: limits.WebhookResponse, DisableCompression: true, ForceAttemptHTTP2: true,
		HTTP2: &http.HTTP2Config{SendPingTimeout: limits.JobTimeout}, // or all requests would stay on a dead connection
	}
}

// Try checks that events, or the requests of the before-send hook, would reach a receiver at the address.
func Try(ctx context.Context, address string) error {
	transport := newTransport(1)
	defer transport.CloseIdleConnections()
	return callout.Try(ctx, address, transport.RoundTrip)
}

// httpsProxy obeys HTTPS_PROXY. A plain request holds payloads, so it is never given to a proxy.
func httpsProxy(r *http.Request) (*url.URL, error) {
	if r.URL.Scheme != "https" {
		return nil, nil
	}
	return http.ProxyFromEnvironment(r)
}

// Send is a job.Handler. It retries after every status but 2xx: a 4xx usually means that the
// receiver is misconfigured, and its events must still be there when that is fixed.
func (s *Sender) Send(ctx context.Context, j job.Job) job.Result { return s.SendTo(ctx, s.cfg.URL, j) }

// SendTo is Send to a given URL, which has passed CheckURL.
func (s *Sender) SendTo(ctx context.Context, address string, j job.Job) job.Result {
	result := s.post(ctx, address, j)
	if result.Outcome == job.Done || result.Outcome == job.Retry && j.Queue != job.Failed && !errors.Is(ctx.Err(), context.Canceled) {
		s.failures.Note(result.Err)
	}
	return result
}

// Outage returns the last error while the receiver takes no events. Events that were set aside do not count.
func (s *Sender) Outage() error { return s.failures.Err() }

func (s *Sender) post(ctx context.Context, address string, j job.Job) job.Result {
	body, err := encode(j)
	if err != nil {
		return job.Result{Outcome: job.Drop, Err: err}
	}
	request, err := s.request(ctx, address, job.EventPrefix+j.ID(), body)
	if err != nil {
		return job.Result{Outcome: job.Drop, Err: err}
	}

	// Unlike a Client, a Transport follows no redirects.
	response, err := s.transport.RoundTrip(request)
	if err != nil {
		return job.Result{Outcome: job.Retry, Blame: blameError(err), Err: fmt.Errorf("post to webhook-url: %w", callout.Redact(err))}
	}
	_, _ = io.CopyN(io.Discard, response.Body, limits.WebhookResponse) // only so that the connection is reused
	response.Body.Close()
	if response.StatusCode/100 == 2 {
		return job.Result{}
	}
	return job.Result{
		Outcome: job.Retry, After: job.RetryAfter(response.Header.Get("Retry-After"), time.Now()),
		Err: fmt.Errorf("webhook-url answered with status %d", response.StatusCode), Blame: blameStatus(response.StatusCode),
	}
}

// request returns a signed POST.
func (s *Sender) request(ctx context.Context, address, id string, body []byte) (*http.Request, error) {
	request, err := callout.NewPost(ctx, address, body)
	if err != nil {
		return nil, err
	}
	request.Header["Idempotency-Key"] = nil // not sent; it lets net/http repeat the request if an idle connection has closed
	s.cfg.Secrets().Sign(request.Header, id, time.Now(), body)
	return request, nil
}

// Close closes the idle connections.
func (s *Sender) Close() { s.transport.CloseIdleConnections() }
