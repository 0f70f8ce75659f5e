package diagnostics

import (
	"regexp"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/cluster/control"
)

var (
	// urlPattern captures the scheme, the credentials, the host and the rest of a URL. It stops
	// at a quote and at a backslash, so that JSON stays valid.
	urlPattern = regexp.MustCompile(`(://)([^\s"\\/]*@)?([^\s"\\/?#,]*)([/?#][^\s"\\]*)?`)
	ipv4       = regexp.MustCompile(`\d{1,3}(\.\d{1,3}){3}`)
	// ipv6 matches the full form of an address and the forms with ::. It does not match a time of day such as 12:34:56.
	ipv6 = regexp.MustCompile(`(?i)([0-9a-f]{1,4}:){7,}[0-9a-f]{1,4}|([0-9a-f]{1,4}(:[0-9a-f]{1,4})*)?::([0-9a-f]{1,4}(:[0-9a-f]{1,4})*)?`)
)

// redactor removes information that may appear in an operator's own log, but that outsiders must not see. It works
// on the finished text, so it also covers errors from libraries, and log lines that are added in the future.
type redactor struct{ allowedAddresses []string }

// newRedactor returns a redactor that keeps the addresses of the cluster's members. The view may be nil.
func newRedactor(view *control.View) redactor {
	allowed := []string{"0.0.0.0", "127.0.0.1", "::", "::1"}
	if view != nil {
		for _, m := range view.Members {
			endpoints := m.Gossip + " " + m.Peer + " " + m.Clients
			allowed = append(allowed, ipv4.FindAllString(endpoints, -1)...)
			allowed = append(allowed, ipv6.FindAllString(endpoints, -1)...)
		}
	}
	return redactor{allowed}
}

// redact hides every IP address that is not allowed, and all of a URL but its scheme and host.
// Package redact is not enough here: it keeps short path segments, which can also be tokens.
func (r redactor) redact(text string) string {
	text = urlPattern.ReplaceAllStringFunc(text, func(url string) string {
		parts := urlPattern.FindStringSubmatch(url)
		shown := "://" + parts[3]
		if strings.TrimPrefix(parts[4], "/") != "" {
			shown += "/(hidden)"
		}
		return shown
	})

	hide := func(address string) string {
		if slices.Contains(r.allowedAddresses, address) {
			return address
		}
		return "(address)"
	}
	return ipv6.ReplaceAllStringFunc(ipv4.ReplaceAllStringFunc(text, hide), hide)
}
