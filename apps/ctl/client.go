package ctl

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
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/plaintext"
	"github.com/rookery-im/rookery/transport/admin"
	"github.com/rookery-im/rookery/transport/admin/adminkey"
)

// errTLS means that the two ends disagree about TLS, which waiting does not change.
var errTLS = errors.New("no TLS connection")

// readAccess reads the address as the setting admin does, and the credentials for it.
func (c *call) readAccess() (err error) {
	if c.access, err = c.credentials.Open(plaintext.Trim(c.admin)); err != nil {
		return err
	}
	if c.admin, err = admin.Address(c.access.Address); err != nil {
		return err
	}
	if strings.ContainsRune(c.admin, '/') {
		c.admin, err = plaintext.Path(c.admin)
	} else if _, _, err = net.SplitHostPort(c.admin); err != nil {
		err = fmt.Errorf("the admin address %q is neither host:port nor a socket path containing a /", c.admin)
	}
	return err
}

// dial makes the HTTP client. Its connections do their own TLS, so every URL begins with http://admin.
func (c *call) dial() {
	network := "tcp"
	if strings.ContainsRune(c.admin, '/') {
		network = "unix"
	}
	transport := &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			if err := admin.CheckSocketPath(c.admin); err != nil && network == "unix" {
				return nil, err
			}
			plain := &net.Dialer{Timeout: 5 * time.Second}
			if c.access.TLS == nil {
				return plain.DialContext(ctx, network, c.admin)
			}
			return (&tls.Dialer{NetDialer: plain, Config: c.access.TLS}).DialContext(ctx, network, c.admin)
		},
	}
	c.http = &http.Client{Transport: withLocalToken{transport, c.admin}, Timeout: 30 * time.Second}
}

// newRequest returns a request to the node, with the token if there is one.
func (c *call) newRequest(ctx context.Context, method, path string, body io.Reader) (*http.Request, error) {
	r, err := http.NewRequestWithContext(ctx, method, "http://admin"+path, body)
	if err != nil {
		return nil, fmt.Errorf("ctl: %w", err)
	}
	if c.access.Token != "" {
		r.Header.Set("Authorization", "Bearer "+c.access.Token)
	}
	return r, nil
}

// noResponse explains why a request got no response.
func (c *call) noResponse(err error) error {
	if untrusted, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return fmt.Errorf("%w to %s: %w; pass its CA with --admin-ca, or its certificate with --admin-tls-cert", errTLS, c.admin, untrusted)
	}
	switch {
	case errors.Is(err, context.Canceled):
		return fmt.Errorf("stopped waiting for the node: %w", context.Canceled)
	case errors.Is(err, adminkey.ErrOtherCertificate):
		return fmt.Errorf("%w to %s: %w", errTLS, c.admin, adminkey.ErrOtherCertificate)
	case errors.Is(err, http.ErrSchemeMismatch), errors.As(err, new(tls.RecordHeaderError)):
		return fmt.Errorf("%w to %s: the address does not use TLS; use http://%[2]s", errTLS, c.admin)
	}
	return fmt.Errorf("no node responds at %s (set the address with --admin): %w", c.admin, err)
}

// refusal reads an error response.
func (c *call) refusal(a *http.Response) error {
	body, _ := io.ReadAll(io.LimitReader(a.Body, 64<<10)) // the status is enough
	var problem struct{ Error string }
	if json.Unmarshal(body, &problem) != nil || problem.Error == "" {
		problem.Error = strings.TrimSpace(string(body))
	}
	if a.StatusCode == http.StatusBadRequest && strings.Contains(problem.Error, "HTTP request to an HTTPS server") {
		problem.Error = "the admin address requires TLS; use https://" + c.admin
	}
	return &responseError{c.admin, a.StatusCode, problem.Error}
}

// ask sends a request to the node and decodes the response into answer.
func (c *call) ask(ctx context.Context, method, path string, answer any) error {
	return c.send(ctx, method, path, nil, answer)
}

// send is ask with a JSON body, unless that is nil.
func (c *call) send(ctx context.Context, method, path string, in, answer any) error {
	body, err := c.download(ctx, method, path, in)
	if err != nil || answer == nil {
		return err
	}
	if err := json.Unmarshal(body, answer); err != nil {
		return fmt.Errorf("decode the response from %s: %w", c.admin, err)
	}
	return nil
}

// download is like send, but returns the body of the response without decoding it.
func (c *call) download(ctx context.Context, method, path string, in any) ([]byte, error) {
	var data bytes.Buffer
	if in != nil {
		if err := json.NewEncoder(&data).Encode(in); err != nil {
			return nil, fmt.Errorf("ctl: %w", err)
		}
	}
	r, err := c.newRequest(ctx, method, path, &data)
	if err != nil {
		return nil, err
	}
	if in != nil {
		r.Header.Set("Content-Type", "application/json")
	}
	a, err := c.http.Do(r)
	if err != nil {
		return nil, c.noResponse(err)
	}
	defer a.Body.Close()
	if a.StatusCode/100 != 2 {
		return nil, c.refusal(a)
	}
	body, err := io.ReadAll(a.Body)
	if err != nil {
		return nil, fmt.Errorf("read the response from %s: %w", c.admin, err)
	}
	return body, nil
}

// responseError is an error response of the admin API.
type responseError struct {
	admin   string
	status  int
	message string
}

func (e *responseError) Error() string {
	return fmt.Sprintf("%s (HTTP %d from %s)", e.message, e.status, e.admin)
}
