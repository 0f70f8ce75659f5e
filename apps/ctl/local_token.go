package ctl

import (
	"cmp"
	"net/http"
	"os"

	"github.com/rookery-im/rookery/internal/plaintext"
	"github.com/rookery-im/rookery/node/settings"
	"github.com/rookery-im/rookery/transport/admin/adminkey"
)

// withLocalToken adds the token from the node's data directory, if there is such a token, to a request that has none.
type withLocalToken struct {
	*http.Transport
	admin string
}

func (t withLocalToken) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Header.Get("Authorization") != "" {
		return t.Transport.RoundTrip(r)
	}

	token := t.read()
	response, err := t.send(r, token)
	if err != nil || response.StatusCode != http.StatusUnauthorized {
		return response, err
	}

	// A node that is starting accepts the connection before it has written its new token.
	newer := t.read()
	if newer == token {
		return response, nil
	}
	_ = response.Body.Close() // nothing was written to it
	return t.send(r, newer)
}

// read returns the local admin token. It looks in the data directory that `rookery serve` would use without flags, and
// then in the installed package's data directory.
func (t withLocalToken) read() string {
	data, err := plaintext.Path(cmp.Or(plaintext.Unquote(os.Getenv("ROOKERY_DATA")), settings.DefaultData))
	if err != nil {
		return ""
	}
	return cmp.Or(adminkey.LocalToken(data, t.admin), adminkey.LocalToken("/var/lib/rookery/data", t.admin))
}

// send leaves r as it is, so that r can be sent again.
func (t withLocalToken) send(r *http.Request, token string) (_ *http.Response, err error) {
	r = r.Clone(r.Context())
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	if r.GetBody != nil {
		if r.Body, err = r.GetBody(); err != nil {
			return nil, err
		}
	}
	return t.Transport.RoundTrip(r)
}
