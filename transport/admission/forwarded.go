package admission

import (
	"bytes"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

const forwardedFor = "X-Forwarded-For"

// forwarded replaces the address and the scheme of a request from a trusted proxy with those
// of its client. Every later limit, log line and URL then sees the client.
func (g *Gate) forwarded(next http.Handler) http.Handler {
	if len(g.cfg.TrustedProxies) == 0 {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if peer := RemoteAddr(r).Addr(); isProxy(peer, g.cfg.TrustedProxies) {
			r.RemoteAddr = netip.AddrPortFrom(g.forwardedClient(peer, r.Header.Values(forwardedFor)), 0).String()
			// The first value is from the proxy that the client connected to.
			proto, _, _ := strings.Cut(r.Header.Get("X-Forwarded-Proto"), ",")
			switch strings.ToLower(strings.TrimSpace(proto)) {
			case "https", "wss":
				r.URL.Scheme = "https"
			case "http", "ws":
				r.URL.Scheme = "http"
			}
		}
		next.ServeHTTP(w, r)
	})
}

// forwardedClient returns the last address in X-Forwarded-For that is not a trusted proxy's.
// Each proxy appends its peer, so the client may have written anything before that. If an
// entry is not an address, the proxy that wrote it counts as the client.
func (g *Gate) forwardedClient(peer netip.Addr, lines []string) netip.Addr {
	for _, entry := range slices.Backward(strings.Split(strings.Join(lines, ","), ",")) {
		if entry = strings.TrimSpace(entry); entry == "" {
			continue
		}
		addr, err := netip.ParseAddr(strings.Trim(entry, "[]"))
		if err != nil {
			addr = parseAddr(entry).Addr() // some proxies add the port
		}
		if !addr.IsValid() || !isProxy(peer, g.cfg.TrustedProxies) {
			break
		}
		peer = addr.Unmap().WithZone("")
	}
	return peer
}

// forwardedInHead is forwardedClient for the unparsed bytes that the accept queue sees. It
// returns the peer unless they hold a whole request head, because the proxy's entry comes last.
func (g *Gate) forwardedInHead(peer netip.Addr, received []byte) netip.Addr {
	if !isProxy(peer, g.cfg.TrustedProxies) {
		return peer
	}
	head, _, whole := bytes.Cut(received, []byte("\r\n\r\n"))
	if !whole {
		return peer
	}
	var lines []string
	for line := range strings.Lines(string(head)) {
		if name, value, _ := strings.Cut(line, ":"); strings.EqualFold(name, forwardedFor) {
			lines = append(lines, value)
		}
	}
	return g.forwardedClient(peer, lines)
}
