package push

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/rookery-im/rookery/internal/domain/job"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/outbound/callout"
)

// newClient returns a client that keeps its connections, as Apple and Google ask, and follows no redirect.
func newClient(cfg Config) (*http.Client, *http.Transport) {
	transport := &http.Transport{
		Proxy:                  http.ProxyFromEnvironment,
		DialContext:            (&net.Dialer{Timeout: cfg.Timeout}).DialContext,
		TLSClientConfig:        &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: cfg.RootCAs},
		TLSHandshakeTimeout:    cfg.Timeout,
		ForceAttemptHTTP2:      true,
		HTTP2:                  &http.HTTP2Config{SendPingTimeout: time.Minute}, // finds connections that a NAT has forgotten
		DisableCompression:     true,
		MaxResponseHeaderBytes: limits.PushAnswer,
		MaxIdleConns:           64,
		MaxIdleConnsPerHost:    16,
		IdleConnTimeout:        90 * time.Second,
	}
	return &http.Client{
		Transport: transport, Timeout: cfg.Timeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}, transport
}

func postJSON(ctx context.Context, client *http.Client, address string, headers map[string]string, body any) (*http.Response, error) {
	data, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	r.Header.Set("Content-Type", "application/json")
	for name, value := range headers {
		r.Header.Set(name, value)
	}
	return client.Do(r)
}

// answer is what a push service said.
type answer struct {
	status     int
	retryAfter time.Duration
	body       []byte // at most limits.PushAnswer bytes of it
}

// readAnswer closes the response. The status decides, so a body that is too long or breaks off is no error.
func readAnswer(r *http.Response, now time.Time) answer {
	defer r.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(r.Body, limits.PushAnswer))
	return answer{r.StatusCode, retryAfter(r, now), body}
}

func retryAfter(r *http.Response, now time.Time) time.Duration {
	return min(job.RetryAfter(r.Header.Get("Retry-After"), now), limits.PushRetryAfter)
}

// result classifies an answer by its status alone. The reason is the service's error code, or empty.
func (a answer) result(reason string) Result {
	if a.status/100 == 2 {
		return Result{Outcome: Sent}
	}
	err := fmt.Errorf("the service answered with status %d", a.status)
	if slices.Contains(knownReasons, reason) {
		err = fmt.Errorf("%w: %s", err, reason)
	}
	if a.status == http.StatusRequestTimeout || a.status == http.StatusTooManyRequests || a.status/100 == 5 {
		return Result{Outcome: Retry, RetryAfter: a.retryAfter, Err: err}
	}
	return Result{Outcome: Refused, Err: err}
}

// unanswered returns the Result for a request that failed without a valid response. It redacts the error, which may
// quote the response or the URL. The URL contains the device's secret.
func unanswered(err error) Result {
	err = callout.Redact(err)
	if errors.Is(err, errPrivate) || errors.Is(err, errHTTP) {
		return Result{Outcome: Forbidden, Err: err}
	}
	return Result{Outcome: Retry, Err: err}
}
