// Package callout makes the HTTP clients for services that the operator configured: the issuer
// and the registration webhook. It enforces the rules for outgoing requests. They use https
// with verified certificates, or http to loopback. Responses are bounded in time and size.
// Redirects are refused, unless the caller allows them within the same host.
package callout

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"syscall"
	"time"
)

// Redirects is a redirect policy.
type Redirects uint8

// SameHost follows redirects that keep the scheme, host and port.
const (
	RefuseRedirects Redirects = iota
	SameHost
)

// redirectsMax bounds a chain of redirects.
const redirectsMax = 3

// Errors of Do.
var (
	ErrRedirect = errors.New("the server sent a redirect that is not allowed")
	ErrLong     = errors.New("the response is too long")
)

// Parse parses a URL and checks that it may be called. Its user and password become Basic authentication.
func Parse(address string) (*url.URL, error) {
	u, err := url.Parse(address)
	switch {
	case err != nil:
		return nil, errors.New("not a URL") // the parser's error would quote the URL
	case u.Scheme != "https" && u.Scheme != "http":
		return nil, errors.New("must begin with https://, or http:// for a loopback address")
	case u.Hostname() == "":
		return nil, errors.New("has no host")
	case u.Fragment != "":
		return nil, errors.New("must not contain a #fragment")
	case u.Scheme == "http" && !loopback(u.Hostname()):
		return nil, errors.New("http is for a loopback address only; use https")
	}
	return u, nil
}

func loopback(host string) bool {
	addr, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && addr.Unmap().IsLoopback()
}

// Client makes a client for calls to u. It keeps no connection and starts no
// goroutine that outlives a call.
func Client(u *url.URL, timeout time.Duration, r Redirects) *http.Client {
	dialer := &net.Dialer{Timeout: timeout}
	transport := &http.Transport{
		DisableKeepAlives:      true,
		TLSHandshakeTimeout:    timeout,
		ResponseHeaderTimeout:  timeout,
		MaxResponseHeaderBytes: 32 << 10,
		TLSClientConfig:        &tls.Config{MinVersion: tls.VersionTLS12},
		ForceAttemptHTTP2:      true,
		Proxy:                  http.ProxyFromEnvironment,
	}
	if u.Scheme == "http" {
		// Check the resolved address: localhost could resolve to anything.
		dialer.Control = onlyLoopback
		transport.Proxy = nil
	}
	transport.DialContext = dialer.DialContext
	return &http.Client{
		Timeout: timeout, Transport: transport,
		CheckRedirect: func(next *http.Request, via []*http.Request) error {
			if r == SameHost && len(via) <= redirectsMax && next.URL.Scheme == u.Scheme && next.URL.Host == u.Host {
				next.URL.User = u.User
				return nil
			}
			return ErrRedirect
		},
	}
}

func onlyLoopback(_, address string, _ syscall.RawConn) error {
	at, err := netip.ParseAddrPort(address)
	if err != nil || !at.Addr().Unmap().IsLoopback() {
		return errors.New("http is for a loopback address only")
	}
	return nil
}

// Do sends a request and reads a response of at most the given size. The errors that it returns
// are already sanitised by [Redact].
func Do(client *http.Client, request *http.Request, most int64) (*http.Response, []byte, error) {
	response, err := client.Do(request)
	if err != nil {
		return nil, nil, Redact(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, most+1))
	switch {
	case err != nil:
		return nil, nil, fmt.Errorf("read the response: %w", Redact(err))
	case int64(len(body)) > most:
		return nil, nil, fmt.Errorf("%w: more than %d bytes", ErrLong, most)
	}
	return response, body, nil
}

// Try sends a receiver of signed requests an empty one without a signature, through the code that will call
// it. The receiver should refuse that request, as with 401.
// Try fails if the status shows that the request has reached no receiver, or one that fails.
func Try(ctx context.Context, address string, send func(*http.Request) (*http.Response, error)) error {
	request, err := NewPost(ctx, address, nil)
	if err != nil {
		return err
	}
	response, err := send(request)
	if err != nil {
		return Redact(err)
	}
	defer response.Body.Close()

	switch status := response.StatusCode; {
	case status/100 == 3:
		return fmt.Errorf("the URL responded with status %d, and the node does not follow redirects", status)
	case status == http.StatusNotFound, status == http.StatusMethodNotAllowed, status >= http.StatusInternalServerError:
		return fmt.Errorf("the URL responded with status %d to an unsigned test request; a working receiver should respond with 401", status)
	}
	return nil
}

// NewPost returns a request with JSON. The URL's user and password become Basic authentication.
func NewPost(ctx context.Context, address string, body []byte) (*http.Request, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(body))
	if err != nil {
		return nil, errors.New("cannot build the request") // the parser's error would quote the URL
	}
	if user := request.URL.User; user != nil {
		password, _ := user.Password()
		request.SetBasicAuth(user.Username(), password)
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("User-Agent", "rookery")
	return request, nil
}
