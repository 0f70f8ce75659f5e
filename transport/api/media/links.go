package media

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
	"github.com/rookery-im/rookery/transport/auth"
)

// LinkKeys are the cluster's signing keys. A link stops working when its key is retired.
type LinkKeys interface {
	Signing() (auth.Key, bool)
	Lookup(id string) (auth.Key, bool)
}

// createLink: POST /v1/media/{id}/links. Within a period every caller gets the same URL, so that a
// cache in front stores the file once.
func (a *API) createLink(m *mediaCall) (rest.Reply, *nodepb.Fault) {
	if f := m.Read(rest.Fields{}); f != nil {
		return rest.Reply{}, f
	}
	view, f := a.cfg.Service.Get(m.Context(), m.id)
	if f != nil {
		return rest.Reply{}, f
	}
	key, ok := a.cfg.Keys.Signing()
	if !ok {
		return rest.Reply{}, fault.New(fault.Unavailable, "", "the cluster has no signing key yet")
	}
	expires := m.Now().Truncate(limits.MediaLinkPeriod).Add(2 * limits.MediaLinkPeriod).UTC()
	until := strconv.FormatInt(expires.Unix(), 10)
	query := url.Values{"expires": {until}, "key": {key.ID}, "signature": {signLink(key, m.id, until)}}
	if row := view.GetRow(); len(row.GetHolders()) == 0 && row.GetVaults() == 0 && row.GetFirstMessage() == row.GetNextMessage() &&
		rest.FromMillis(row.GetExpires()).Before(expires) {
		expires = rest.FromMillis(row.GetExpires())
	}
	return rest.Object(http.StatusCreated, struct {
		URL       string    `json:"url"`
		ExpiresAt time.Time `json:"expiresAt"`
	}{a.linkBase(m.R) + mediaPath + "/" + m.id + "?" + query.Encode(), expires})
}

// linkBase is what precedes the path in a signed link.
func (a *API) linkBase(r *http.Request) string {
	if base := a.live().PublicURL; base != "" {
		return strings.TrimSuffix(base, "/")
	}
	socket, err := url.Parse(a.ownURL(r))
	if err != nil { // the Host header is no host
		return ""
	}
	return strings.Replace(socket.Scheme, "ws", "http", 1) + "://" + socket.Host + strings.TrimSuffix(socket.EscapedPath(), "/v1/ws")
}

// location is the Location of what a POST has created under its path. A client that has asked another
// host than the public one may not have passed the proxy, so it gets a relative reference.
func (a *API) location(r *http.Request, id string) string {
	socket, err := url.Parse(a.ownURL(r))
	if err != nil { // the Host header is no host
		return r.URL.Path + "/" + id
	}
	prefix, known := strings.CutSuffix(socket.EscapedPath(), "/v1/ws")
	switch {
	case known && prefix != "" && strings.EqualFold(socket.Host, r.Host):
		return prefix + r.URL.Path + "/" + id
	case known && prefix != "", r.Header.Get("X-Forwarded-Prefix") != "":
		if asked, _, _ := strings.Cut(r.RequestURI, "?"); strings.HasSuffix(asked, "/") { // see TrimEndpoint
			return id
		}
		return path.Base(r.URL.Path) + "/" + id
	}
	return r.URL.Path + "/" + id
}

func signLink(key auth.Key, id, expires string) string {
	mac := hmac.New(sha256.New, key.Private.Seed())
	mac.Write([]byte("rookery media link\n" + id + "\n" + expires))
	return base64.RawURLEncoding.EncodeToString(mac.Sum(nil))
}

func isLink(r *http.Request) bool { return r.URL.Query().Has("signature") }

// checkLink returns how long a signed link is still valid. It ignores other parameters, which
// caches and mail programs add.
func (a *API) checkLink(c *rest.Call, id string) (time.Duration, *nodepb.Fault) {
	query := c.R.URL.Query()
	key, known := a.cfg.Keys.Lookup(query.Get("key"))
	expires, err := strconv.ParseInt(query.Get("expires"), 10, 64)
	if !known || key.Private == nil || err != nil || !hmac.Equal([]byte(query.Get("signature")), []byte(signLink(key, id, query.Get("expires")))) {
		return 0, fault.New(fault.PermissionDenied, "", "signature: is not valid for this link")
	}
	left := time.Unix(expires, 0).Sub(c.Now())
	if left <= 0 {
		return 0, fault.New(fault.PermissionDenied, "", "expires: the link has expired; ask for a new one")
	}
	return left, nil
}
