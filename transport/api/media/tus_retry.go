package media

import (
	"encoding/json"
	"net/http"
	"strconv"
	"strings"

	"github.com/rookery-im/rookery/transport/api/rest"
)

// RetryTus gives a temporary refusal of a tus call the status 423. tus-js-client starts again from
// the first byte after any other failure of a HEAD, and gives up at a 429.
func RetryTus(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(devicePath(r), uploadsPath) && r.Header.Get("Tus-Resumable") != "" && !isHeadOfSDK(r) {
			w = &lockedWriter{ResponseWriter: w, head: OverrideMethod(r).Method == http.MethodHead}
		}
		next.ServeHTTP(w, r)
	})
}

// isHeadOfSDK recognises a HEAD of Rookery's own SDKs, by what their released versions send. Its
// response has no body, so they need the real status: they count 503s to find that an upload's node is
// gone, and the TypeScript SDK gives up at a 423. Its fetch with cache "no-store" adds the Pragma.
func isHeadOfSDK(r *http.Request) bool {
	byGo := r.Header.Get("Accept-Encoding") == "identity" && strings.HasPrefix(r.UserAgent(), "Go-http-client/")
	return r.Method == http.MethodHead && (byGo || r.Header.Get("Pragma") == "no-cache")
}

// lockedWriter changes the status of a refusal, whose problem document must come in one Write.
type lockedWriter struct {
	http.ResponseWriter
	head bool
	held int // the status that waits for its document
}

func (w *lockedWriter) WriteHeader(status int) {
	if status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable && w.head {
		w.held = status
		return
	}
	w.ResponseWriter.WriteHeader(status)
}

func (w *lockedWriter) Write(b []byte) (int, error) {
	if w.held == 0 {
		return w.ResponseWriter.Write(b)
	}
	status, body := w.held, b
	w.held = 0
	// A 429 with a reason is a quota, which outlasts a client's retries.
	var p rest.Problem
	if json.Unmarshal(b, &p) == nil && (status != http.StatusTooManyRequests || p.Reason == "") {
		status = http.StatusLocked
		p.Status, p.Title = status, http.StatusText(status)
		body, _ = json.Marshal(p) // it was decoded from JSON
		w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	}
	w.ResponseWriter.WriteHeader(status)
	_, err := w.ResponseWriter.Write(body)
	return len(b), err
}

// Unwrap is for http.ResponseController.
func (w *lockedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
