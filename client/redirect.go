package client

import (
	"errors"
	"net/http"
)

var (
	errDowngrade = errors.New("a redirect leads from https to http")
	errRedirects = errors.New("more than 10 redirects")
)

// redirecting returns h with a safe redirect policy, unless the application has set
// one. Without it the WebSocket handshake would follow redirects forever, and a
// redirect from https to http would send passwords and tokens unencrypted.
func redirecting(h *http.Client) *http.Client {
	if h.CheckRedirect != nil {
		return h
	}
	with := *h // the application's own stays as it is
	with.CheckRedirect = func(r *http.Request, via []*http.Request) error {
		switch {
		case len(via) >= 10:
			return errRedirects
		case via[len(via)-1].URL.Scheme == "https" && r.URL.Scheme != "https":
			return errDowngrade
		}
		return nil
	}
	return &with
}
