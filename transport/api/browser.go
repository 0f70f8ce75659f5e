package api

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"mime"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/rs/cors"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/frames"
	"github.com/rookery-im/rookery/transport/api/media"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// ForBrowsers adds CORS and the retries of event streams and tus to a handler. The caller puts it in
// front of everything that can refuse a request, since they apply to refusals too.
func (a *API) ForBrowsers(next http.Handler) http.Handler {
	return a.ForOrigins(a.cfg.Origins, next)
}

// ForOrigins is ForBrowsers with other origins than Config.Origins.
func (a *API) ForOrigins(origins []string, next http.Handler) http.Handler {
	return a.withCORS(origins, retryStreams(media.RetryTus(next)))
}

// preflightLogEvery limits the warnings about refused preflights, which any client can cause.
const preflightLogEvery = time.Minute

// withCORS answers preflights, and lets the pages of the origins read responses.
func (a *API) withCORS(origins []string, next http.Handler) http.Handler {
	methods := []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"}
	headers := []string{
		"Authorization", "Cache-Control", "Content-Encoding", "Content-Type", "Idempotency-Key", "Last-Event-ID",
		"If-Match", "If-None-Match", "If-Range", "Range",
		"Tus-Resumable", "Upload-Length", "Upload-Metadata", "Upload-Offset", "X-HTTP-Method-Override", "X-Request-ID", "X-Requested-With",
		"Upload-Concat", "Upload-Defer-Length", // so that a page can read why they are refused
	}
	exposed := []string{
		"Retry-After", "Accept-Ranges", "Content-Disposition", "Content-Range", "ETag", "Location", "Rookery-Media-Id",
		"Tus-Extension", "Tus-Max-Size", "Tus-Resumable", "Tus-Version", "Upload-Expires", "Upload-Length", "Upload-Metadata", "Upload-Offset",
	}
	rules := cors.New(cors.Options{
		AllowedOrigins: origins, AllowedMethods: methods, AllowedHeaders: headers, ExposedHeaders: exposed,
		MaxAge: 600, OptionsPassthrough: true,
	})
	h := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		origin := r.Header.Get("Origin")
		if r.Method != http.MethodOptions || origin == "" || r.Header.Get("Access-Control-Request-Method") == "" {
			next.ServeHTTP(w, r)
			return
		}
		if w.Header().Get("Access-Control-Allow-Origin") != "" {
			w.WriteHeader(http.StatusNoContent)
			return
		}
		f := fault.New(fault.PermissionDenied, "", "Origin: pages of %.100q may not call this server; the operator can allow them with --cors-origin", origin)
		if len(origins) > 0 && rules.OriginAllowed(r) {
			f.Message = "Origin: --cors-origin allows it, but only the methods " + strings.Join(methods, ", ") + " and the headers " + strings.Join(headers, ", ")
		}
		// A browser does not show the body of a preflight, so the operator is told too.
		if now, last := a.cfg.Now().Unix(), a.preflightLogged.Load(); now-last >= int64(preflightLogEvery.Seconds()) && a.preflightLogged.CompareAndSwap(last, now) {
			a.cfg.Log.Warn("refused a browser's CORS preflight", "reason", f.GetMessage())
		}
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		rest.WriteProblem(w, f, http.StatusForbidden)
	})
	if len(origins) == 0 { // the library would allow all
		return h
	}
	return rules.Handler(h)
}

// retryStreams turns a retryable refusal of an event stream into a stream that ends at once.
// A standard client reconnects after that, but stops for good at any status other than 200.
func retryStreams(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet && r.URL.Path == "/v1/events" && namesEventStream(r.Header) {
			w = &retryWriter{ResponseWriter: w}
		}
		next.ServeHTTP(w, r)
	})
}

// namesEventStream reports whether Accept names the media type itself, as standard clients do.
// A client that sends only a wildcard, such as curl, gets HTTP statuses.
func namesEventStream(h http.Header) bool {
	for part := range strings.SplitSeq(strings.Join(h.Values("Accept"), ","), ",") {
		if name, _, _ := mime.ParseMediaType(part); name == frames.MediaEventStream {
			return rest.Accepts(http.Header{"Accept": {part}}, name)
		}
	}
	return false
}

// retryWriter replaces a 429 or 503, whose problem document must come in one Write.
type retryWriter struct {
	http.ResponseWriter
	refused bool
}

// closeTryLater is the close code for overload and other temporary faults.
const closeTryLater = 1013

func (w *retryWriter) WriteHeader(status int) {
	if w.refused = status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable; !w.refused {
		w.ResponseWriter.WriteHeader(status)
	}
}

func (w *retryWriter) Write(b []byte) (int, error) {
	if !w.refused {
		return w.ResponseWriter.Write(b)
	}
	var p rest.Problem
	if err := json.Unmarshal(b, &p); err != nil {
		p.Detail = string(bytes.TrimSpace(b))
	}
	// A client keeps this delay for later reconnects and adds no jitter of its own.
	wait := max(p.RetryAfterMs, rest.RetryMs) + rand.Uint32N(rest.RetryMs)
	event, err := frames.AppendClose([]byte("retry: "+strconv.Itoa(int(wait))+"\n"), closeTryLater, p.Detail)
	if err != nil {
		return 0, err
	}
	h := w.Header()
	h.Del("Retry-After")
	h.Set("X-Accel-Buffering", "no") // as on every stream
	h.Set("Content-Type", frames.MediaEventStream)
	h.Set("Content-Length", strconv.Itoa(len(event)))
	_, err = w.ResponseWriter.Write(event)
	return len(b), err
}

// Unwrap is for http.ResponseController.
func (w *retryWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
