package admin

import (
	"errors"
	"net"
	"net/url"
	"strings"
)

// Address turns a URL of the admin API into what Listen takes: host:port, or the path of a
// socket. It returns any other text as it is.
func Address(text string) (string, error) {
	scheme, rest, found := strings.Cut(text, "://")
	if !found {
		if host := strings.TrimSuffix(text, "/"); !strings.Contains(host, "/") && strings.Contains(host, ":") {
			return host, nil // from a browser's address bar
		}
		scheme, rest, _ = strings.Cut(text, ":")
	}
	switch scheme = strings.ToLower(scheme); {
	case scheme == "unix" && strings.Contains(rest, "/"):
		return rest, nil
	case !found:
		return text, nil
	case scheme == "https":
		return "", errors.New("write host:port; admin-tls-cert and admin-tls-key turn on TLS")
	}
	u, err := url.Parse(text)
	if err != nil || scheme != "http" && scheme != "tcp" || u.Port() == "" || u.User != nil || strings.Trim(u.Path, "/") != "" {
		return "", errors.New("the admin address must be host:port, http://host:port or the path of a socket")
	}
	return net.JoinHostPort(u.Hostname(), u.Port()), nil
}
