package admin

import (
	"cmp"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/domain/ident"
)

// LogActions logs every request but GET and HEAD when it ends. Bodies, headers, the
// query and error texts may hold or quote a secret, so it logs none of them.
func LogActions(next http.Handler, log *slog.Logger) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isRead(r) {
			next.ServeHTTP(w, r)
			return
		}
		a, start := &action{ResponseWriter: w}, time.Now()
		returned := false
		defer func() { // a handler may abort its response with a panic
			a.failed = a.failed || !returned
			a.log(log, r, time.Since(start))
		}()
		next.ServeHTTP(a, r)
		returned = true
	})
}

// MarkFailed tells the log of actions that a streaming call failed after it sent its status.
func MarkFailed(w http.ResponseWriter) {
	if a, ok := w.(*action); ok {
		a.failed = true
	}
}

// action records the outcome of one request.
type action struct {
	http.ResponseWriter
	status int
	failed bool
}

func (a *action) WriteHeader(status int) {
	a.status = status
	a.ResponseWriter.WriteHeader(status)
}

// Unwrap lets an http.ResponseController flush and hijack.
func (a *action) Unwrap() http.ResponseWriter { return a.ResponseWriter }

func (a *action) log(log *slog.Logger, r *http.Request, took time.Duration) {
	status := cmp.Or(a.status, http.StatusOK)
	level, outcome := slog.LevelInfo, "done"
	switch {
	case a.failed:
		level, outcome = slog.LevelWarn, "failed"
	case status >= http.StatusInternalServerError:
		level, outcome = slog.LevelWarn, "unknown"
	case status >= http.StatusMultipleChoices:
		level, outcome = slog.LevelWarn, "refused"
	}
	attrs := []any{"method", fmt.Sprintf("%.16s", r.Method), "path", loggedPath(r)}
	form := r.Form
	if form == nil {
		form = r.URL.Query()
	}
	for _, option := range []string{"force", "yes", "media"} {
		if form.Get(option) == "true" {
			attrs = append(attrs, option, true)
		}
	}
	log.Log(r.Context(), level, "admin action", append(attrs, "outcome", outcome, "status", status, "from", r.RemoteAddr, "took", took.Round(time.Millisecond))...)
}

// loggedPath shortens each segment that is longer than a UUID, except a user's id. An
// operator may have pasted a key or a token where its id belongs.
func loggedPath(r *http.Request) string {
	const uuidLength = 36
	segments := strings.Split(r.URL.Path, "/")
	for i, s := range segments {
		isUser := i > 0 && segments[i-1] == "users" && ident.CheckUser(strings.TrimPrefix(s, "user:")) == nil
		if len(s) > uuidLength && !isUser {
			segments[i] = s[:4] + "..."
		}
	}
	return fmt.Sprintf("%.256s", strings.Join(segments, "/"))
}
