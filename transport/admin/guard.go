package admin

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// Guard keeps web pages away from the admin address, which a browser on the operator's
// machine can reach. It refuses requests that a browser marks as coming from another site.
//
// A page can also point its own name at 127.0.0.1 (DNS rebinding), and is then not cross-site.
// So if bound is a loopback address, the Host must be one that no stranger controls: admin,
// localhost, an IP address, or one of names.
//
// Metrics and probes are not checked, because monitoring systems send any Host.
func Guard(next http.Handler, bound net.Addr, names []string) http.Handler {
	tcp, ok := bound.(*net.TCPAddr)
	loopback := ok && tcp.IP.IsLoopback()
	known := []string{"", "admin", "localhost"} // an HTTP/1.0 client sends no Host
	for _, name := range names {
		known = append(known, hostName(name))
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := hostName(r.Host)
		_, notIP := netip.ParseAddr(host)
		switch {
		case isMonitoring(r):
			next.ServeHTTP(w, r)
		case crossSite(r):
			refuse(w, r, http.StatusForbidden, errors.New("the admin address does not accept requests from the pages of another site"))
		case loopback && notIP != nil && !slices.Contains(known, host):
			refuse(w, r, http.StatusForbidden, fmt.Errorf("the admin address does not accept the Host %q; use localhost or an IP address, or add the name to --admin-host", host))
		case r.ContentLength > bodyMax(r):
			refuse(w, r, http.StatusRequestEntityTooLarge, fmt.Errorf("body: has more than %d bytes", bodyMax(r)))
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// bodyMax is the most that a request's route can take.
func bodyMax(r *http.Request) int64 {
	if r.URL.Path == "/v1/bench-users:drop" {
		return benchBodyMax
	}
	return limits.BulkBody
}

// refuse answers at once and then discards the body, for a limited time. Closing earlier would
// reset the connection, and a client that is still writing would not see the answer.
func refuse(w http.ResponseWriter, r *http.Request, status int, why error) {
	body, _ := json.Marshal(map[string]string{"error": why.Error()}) // strings always marshal
	w.Header().Set("Connection", "close")                            // or net/http would first wait for the body
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Content-Length", strconv.Itoa(len(body)+1))
	w.WriteHeader(status)
	ctl := http.NewResponseController(w)
	_, err := w.Write(append(body, '\n'))
	if errors.Join(err, ctl.Flush(), ctl.SetReadDeadline(time.Now().Add(limits.CloseLinger))) == nil {
		_, _ = io.CopyN(io.Discard, r.Body, limits.DiscardBurst) // the client may stop at any point
	}
}

func isMonitoring(r *http.Request) bool { return isProbe(r) || isRead(r) && r.URL.Path == "/metrics" }

func isRead(r *http.Request) bool { return r.Method == http.MethodGet || r.Method == http.MethodHead }

// hostName returns a host without its port, in the form in which names are compared.
func hostName(host string) string {
	return strings.TrimSuffix(strings.ToLower((&url.URL{Host: host}).Hostname()), ".")
}

// crossSite reports whether a browser sent the request for a page of another origin. Unlike
// http.CrossOriginProtection it covers GET too, since a profile costs the node CPU time. Only
// following a link is allowed. The content type plays no part, so curl -d works.
func crossSite(r *http.Request) bool {
	switch r.Header.Get("Sec-Fetch-Site") {
	case "same-origin", "none":
		return false
	case "": // a program, an old browser, or plain HTTP to another machine
		origin := r.Header.Get("Origin")
		u, err := url.Parse(origin)
		return origin != "" && (err != nil || u.Host == "" || !strings.EqualFold(u.Host, r.Host))
	default:
		return !isRead(r) || r.Header.Get("Sec-Fetch-Dest") != "document"
	}
}
