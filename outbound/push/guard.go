package push

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"code.dny.dev/ssrf"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// The reasons why Guard refuses an address. Each completes a sentence that begins with the endpoint.
var (
	errPrivate = errors.New("is not a public address, and push-allow-networks does not include it")
	errHTTP    = errors.New("must begin with https://; http:// is only for the networks of push-allow-networks")
)

// Guard decides which addresses a user's endpoint may have. The zero value allows public
// addresses only.
type Guard struct {
	// Allow lists further networks. Only those may be reached without TLS.
	Allow []netip.Prefix
}

// checkAddress returns why a request with the scheme must not go to the address, or nil.
func (g Guard) checkAddress(scheme string, addr netip.Addr) error {
	addr = addr.WithZone("").Unmap()
	switch {
	case slices.ContainsFunc(g.Allow, func(p netip.Prefix) bool { return p.Contains(addr) }):
		return nil
	case !isPublic(addr):
		return errPrivate
	case scheme != "https":
		return errHTTP
	}
	return nil
}

// isPublic reports whether the address is outside IANA's special-purpose ranges.
func isPublic(addr netip.Addr) bool {
	if ssrf.IPv6NAT64Prefix.Contains(addr) { // how a host without IPv4 reaches an IPv4 service
		addr = netip.AddrFrom4([4]byte(addr.AsSlice()[12:]))
	}
	in := func(p netip.Prefix) bool { return p.Contains(addr) }
	if addr.Is4() {
		return !slices.ContainsFunc(ssrf.IPv4DeniedPrefixes, in)
	}
	return in(ssrf.IPv6GlobalUnicast) && !slices.ContainsFunc(ssrf.IPv6DeniedPrefixes, in)
}

// CheckEndpoint returns what is visibly wrong with an endpoint. It resolves no name: the
// answer could change later, and would tell users which internal names exist. The error
// completes a sentence that begins with the field's name.
func (g Guard) CheckEndpoint(endpoint string) error {
	if len(endpoint) > limits.PushEndpoint {
		return fmt.Errorf("must be at most %d bytes", limits.PushEndpoint)
	}
	u, err := url.Parse(endpoint)
	switch {
	case err != nil || u.Hostname() == "" || u.Scheme != "https" && u.Scheme != "http" || !validPort(u.Port()) || strings.Contains(endpoint, " "):
		return errors.New("must be a URL such as https://push.example.org/abc")
	case u.User != nil:
		return errors.New("must not contain a user name or password")
	}
	if addr, err := netip.ParseAddr(u.Hostname()); err == nil {
		return g.checkAddress(u.Scheme, addr)
	}
	if host := strings.TrimSuffix(strings.ToLower(u.Hostname()), "."); host == "localhost" || strings.HasSuffix(host, ".localhost") {
		if g.checkAddress(u.Scheme, netip.IPv6Loopback()) == nil {
			return nil
		}
		return g.checkAddress(u.Scheme, netip.AddrFrom4([4]byte{127, 0, 0, 1}))
	}
	if u.Scheme == "http" && len(g.Allow) == 0 {
		return errHTTP
	}
	return nil
}

func validPort(port string) bool {
	n, err := strconv.ParseUint(port, 10, 16)
	return port == "" || err == nil && n > 0
}

// client returns a client for one scheme. It checks each address just before it connects, so a
// name that resolves differently the second time gains nothing. It uses no proxy, because a
// proxy would resolve the name itself.
func (g Guard) client(scheme string, cfg Config) *http.Client {
	client, transport := newClient(cfg)
	transport.Proxy = nil
	transport.DialContext = (&net.Dialer{Timeout: cfg.Timeout, Resolver: cfg.Resolver, Control: func(_, address string, _ syscall.RawConn) error {
		at, err := netip.ParseAddrPort(address)
		if err != nil {
			return errPrivate
		}
		return g.checkAddress(scheme, at.Addr())
	}}).DialContext
	return client
}
