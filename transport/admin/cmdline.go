package admin

import (
	"io"
	"net/http"
	"strings"

	"github.com/rookery-im/rookery/internal/redact"
)

// commandLine is pprof.Cmdline without the secrets in URLs.
func commandLine(args []string) http.HandlerFunc {
	shown := make([]string, len(args))
	for i, arg := range args {
		if flag, value, ok := strings.Cut(arg, "="); ok && strings.HasPrefix(flag, "-") {
			shown[i] = flag + "=" + redact.IfURL(value)
		} else {
			shown[i] = redact.IfURL(arg)
		}
	}
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Set("Content-Type", "text/plain; charset=utf-8")
		_, _ = io.WriteString(w, strings.Join(shown, "\x00"))
	}
}
