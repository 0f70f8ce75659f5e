package endpoint

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"time"
)

// tryTimeout bounds a name's lookup, and each attempt to connect.
const tryTimeout = 5 * time.Second

// errDown marks a failure that may pass, unlike a wrong name, scheme or certificate.
var errDown = errors.New("it is down")

// Reach resolves the endpoints and opens one WebSocket at each IP address. It returns those that
// work first. An endpoint that is down follows them, because it may come back, and is described in
// down. Any other failure is an error, and so is a list in which nothing works.
func Reach(ctx context.Context, given []Endpoint) (all []Endpoint, down []error, err error) {
	var later []Endpoint
	for _, e := range given {
		resolved, err := e.resolve(ctx)
		if err != nil {
			return nil, nil, fmt.Errorf("%s: %w", e.URL(), err)
		}

		working, err := tryEach(ctx, resolved)
		switch {
		case len(working) > 0:
			all = append(all, working...)
		case errors.Is(err, errDown):
			later, down = append(later, resolved[0]), append(down, fmt.Errorf("%s: %w", e.URL(), err))
		default:
			return nil, nil, fmt.Errorf("%s: %w", e.URL(), err)
		}
	}
	if len(all) == 0 {
		return nil, nil, errors.Join(down...)
	}
	return append(all, later...), down, nil
}

func (e Endpoint) resolve(ctx context.Context) (all []Endpoint, err error) {
	name, portText := e.nameAndPort()
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil {
		return nil, fmt.Errorf("%s is not a port", portText)
	}
	ctx, cancel := context.WithTimeout(ctx, tryTimeout)
	defer cancel()
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", name)
	for _, ip := range ips {
		e.IP = netip.AddrPortFrom(ip.Unmap(), uint16(port))
		all = append(all, e)
	}
	return all, err
}

// tryEach returns the addresses of one name that work, and the most telling failure of the others.
// A server often listens on only one address of localhost.
func tryEach(ctx context.Context, resolved []Endpoint) (working []Endpoint, failure error) {
	for _, e := range resolved {
		switch err := e.try(ctx); {
		case err == nil:
			working = append(working, e)
		case failure == nil || errors.Is(failure, errDown):
			failure = err
		}
	}
	return working, failure
}

// try opens one WebSocket, and explains a failure.
func (e Endpoint) try(ctx context.Context) error {
	status, err := e.upgrade(ctx)
	var untrusted *tls.CertificateVerificationError
	var notTLS tls.RecordHeaderError
	var network *net.OpError
	switch {
	case status == http.StatusSwitchingProtocols:
		return nil
	case errors.As(err, &untrusted):
		return fmt.Errorf("%w; use the host name in the certificate, and pass its CA with --ca FILE", err)
	case errors.As(err, &notTLS):
		return errors.New("it does not speak TLS: use http://")
	case errors.As(err, &network) && network.Op == "dial":
		return fmt.Errorf("%w: %w", errDown, err)
	case !e.TLS && e.speaksTLS(ctx):
		return fmt.Errorf("it speaks TLS: use https://%s", e.Host)
	case err != nil:
		return fmt.Errorf("%w: %w", errDown, err)
	case status >= http.StatusInternalServerError:
		return fmt.Errorf("%w: %s returned status %d", errDown, SocketPath, status)
	}
	return fmt.Errorf("%s returned status %d instead of opening a WebSocket: use a node's client address, or a proxy that passes upgrades", SocketPath, status)
}

func (e Endpoint) upgrade(ctx context.Context) (status int, err error) {
	ctx, cancel := context.WithTimeout(ctx, tryTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, e.URL()+SocketPath, nil)
	if err != nil {
		return 0, err
	}
	request.Header = http.Header{
		"Upgrade": {"websocket"}, "Connection": {"Upgrade"},
		"Sec-Websocket-Version": {"13"}, "Sec-Websocket-Key": {"AAAAAAAAAAAAAAAAAAAAAA=="},
	}

	transport := e.Transport()
	defer transport.CloseIdleConnections()
	response, err := transport.RoundTrip(request)
	if err != nil {
		return 0, err
	}
	_ = response.Body.Close() // only the status matters
	return response.StatusCode, nil
}

// speaksTLS reports whether the address presents a certificate, trusted or not.
func (e Endpoint) speaksTLS(ctx context.Context) bool {
	e.TLS = true
	_, err := e.upgrade(ctx)
	var untrusted *tls.CertificateVerificationError
	return err == nil || errors.As(err, &untrusted)
}

// RoundTrip times a few TCP handshakes and returns the shortest duration, or 0 if none succeeds.
func (e Endpoint) RoundTrip(ctx context.Context) (shortest time.Duration) {
	dialer := net.Dialer{Timeout: tryTimeout}
	for range 3 {
		began := time.Now()
		conn, err := dialer.DialContext(ctx, "tcp", e.IP.String())
		if err != nil {
			break
		}
		if took := time.Since(began); shortest == 0 || took < shortest {
			shortest = took
		}
		_ = conn.Close() // nothing was written
	}
	return shortest
}
