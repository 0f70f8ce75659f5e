// Package endpoint describes where clients reach a server, and tries one connection before a run
// depends on thousands.
package endpoint

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// SocketPath is the path of the WebSocket, after Endpoint.Prefix.
const SocketPath = "/v1/ws"

// Endpoint is one address of a node, or of a proxy in front of nodes.
type Endpoint struct {
	Host   string         `json:"host"`             // as in a URL
	Prefix string         `json:"prefix,omitempty"` // of every path
	IP     netip.AddrPort `json:"ip"`
	TLS    bool           `json:"tls,omitempty"`
	// CA, in PEM, replaces the system's roots.
	CA []byte `json:"ca,omitempty"`
	// Unverified accepts any certificate. It is for a server that the bench has started itself.
	Unverified bool `json:"unverified,omitempty"`
}

// Own returns the endpoint of a server that was started here, on a valid IP:port.
func Own(address string, withTLS bool) Endpoint {
	return Endpoint{Host: address, IP: netip.MustParseAddrPort(address), TLS: withTLS, Unverified: true}
}

// Parse reads HOST:PORT or a URL, and leaves IP unset. HOST:PORT has TLS if there is a CA.
func Parse(address string, ca []byte) (Endpoint, error) {
	text, hasScheme := address, strings.Contains(address, "://")
	if !hasScheme {
		text = "//" + address
	}
	u, err := url.Parse(text)
	if err == nil && u.User != nil {
		return Endpoint{}, fmt.Errorf("the URL of %s must not have a user or a password", u.Host)
	}
	const forms = "HOST:PORT, [IPv6]:PORT, or an http, https, ws or wss URL"
	if err == nil && (!hasScheme || strings.Count(u.Host, ":") > 1 && !strings.HasSuffix(u.Host, "]")) {
		_, _, err = net.SplitHostPort(u.Host) // it needs a port, and brackets around IPv6
	}
	if err != nil || u.Hostname() == "" || u.RawQuery != "" || strings.Contains(u.Host, "%") {
		return Endpoint{}, fmt.Errorf("%q is not %s", address, forms)
	}

	e := Endpoint{Host: u.Host, Prefix: strings.TrimSuffix(strings.TrimSuffix(u.EscapedPath(), "/"), SocketPath), CA: ca}
	switch u.Scheme {
	case "":
		e.TLS = ca != nil
	case "https", "wss":
		e.TLS = true
	case "http", "ws":
	default:
		return Endpoint{}, fmt.Errorf("%q is not %s", address, forms)
	}
	return e, nil
}

// Find returns the index of the endpoint that a server's URL names, by its host or its IP address, or -1.
func Find(list []Endpoint, address string) int {
	named, err := Parse(address, nil)
	if err != nil {
		return -1
	}
	host := net.JoinHostPort(named.nameAndPort())
	return slices.IndexFunc(list, func(e Endpoint) bool {
		return e.Prefix == named.Prefix && (net.JoinHostPort(e.nameAndPort()) == host || e.IP.String() == host)
	})
}

// URL returns the base of REST calls.
func (e Endpoint) URL() string {
	if e.TLS {
		return "https://" + e.Host + e.Prefix
	}
	return "http://" + e.Host + e.Prefix
}

// ManySources reports whether connections can come from many addresses, which only IPv4 loopback allows.
func (e Endpoint) ManySources() bool { return e.IP.Addr().Is4() && e.IP.Addr().IsLoopback() }

func (e Endpoint) nameAndPort() (name, port string) {
	u, usual := url.URL{Host: e.Host}, "80"
	if e.TLS {
		usual = "443"
	}
	return u.Hostname(), cmp.Or(u.Port(), usual)
}

// TLSConfig returns the configuration of a client.
func (e Endpoint) TLSConfig() *tls.Config {
	name, _ := e.nameAndPort()
	config := &tls.Config{ServerName: name, InsecureSkipVerify: e.Unverified}
	if e.CA != nil {
		config.RootCAs = x509.NewCertPool()
		config.RootCAs.AppendCertsFromPEM(e.CA)
	}
	return config
}

// idleConnections is at least the number of concurrent calls, so that each reuses a connection.
const idleConnections = 64

// Transport returns an HTTP transport that connects only to IP. The caller closes its idle connections.
func (e Endpoint) Transport() *http.Transport {
	return &http.Transport{
		TLSClientConfig: e.TLSConfig(), MaxIdleConnsPerHost: idleConnections,
		DisableCompression: true, // it would cost the node that is being timed
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			var dialer net.Dialer
			return dialer.DialContext(ctx, "tcp", e.IP.String())
		},
	}
}
