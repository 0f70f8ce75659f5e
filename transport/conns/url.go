package conns

import (
	"net/url"
	"strings"
)

// CompleteURL turns the URL of a site into that of its WebSocket. A URL with another path is kept,
// because a proxy may map it. So is a text that is no URL.
func CompleteURL(site string) string {
	u, err := url.Parse(site)
	if err != nil || u.Host == "" {
		return site
	}

	switch path := strings.TrimRight(u.Path, "/"); {
	case path == "":
		u.Path = Path
	case strings.HasSuffix(path, Path):
		u.Path = path
	default:
		return site
	}
	if secure, found := strings.CutPrefix(u.Scheme, "http"); found {
		u.Scheme = "ws" + secure
	}
	return u.String()
}

// SiteURL returns the address of the web app that belongs to a WebSocket URL, without a final slash.
func SiteURL(socket string) string {
	socket, _, _ = strings.Cut(CompleteURL(socket), "?")
	return "http" + strings.TrimPrefix(strings.TrimSuffix(socket, Path), "ws")
}
