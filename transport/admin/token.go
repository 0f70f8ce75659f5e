package admin

import (
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"net/http"
	"strings"
)

var errToken = errors.New("the admin token is missing or wrong; run `rookery ctl` with the node's --admin-token-file, or send Authorization: Bearer")

// RequireToken refuses every request without the bearer token, except the probes.
func RequireToken(next http.Handler, token string) http.Handler {
	return requireToken(next, token, errToken)
}

func requireToken(next http.Handler, token string, refusal error) http.Handler {
	want := sha256.Sum256([]byte(token)) // comparing hashes also hides the token's length
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		scheme, given, _ := strings.Cut(r.Header.Get("Authorization"), " ")
		got := sha256.Sum256([]byte(strings.TrimSpace(given)))
		if isProbe(r) || subtle.ConstantTimeCompare(got[:], want[:]) == 1 && strings.EqualFold(scheme, "Bearer") {
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set("WWW-Authenticate", `Bearer realm="rookery admin"`)
		refuse(w, r, http.StatusUnauthorized, refusal)
	})
}

func isProbe(r *http.Request) bool {
	path := r.URL.Path
	return isRead(r) && (path == "/healthz" || path == "/readyz" || path == "/servingz")
}
