package rest

import (
	"fmt"
	"mime"
	"net/http"
	"strconv"
	"strings"

	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

const IdempotencyName = "Idempotency-Key"

// IdempotencyHeader returns the Idempotency-Key. It may be quoted, as the IETF draft
// specifies.
func IdempotencyHeader(h http.Header) (key string, given bool, f *nodepb.Fault) {
	values := h.Values(IdempotencyName)
	if len(values) == 0 {
		return "", false, nil
	}
	if len(values) > 1 {
		return "", false, Invalid(IdempotencyName, "is given twice")
	}
	key = values[0]
	if n := len(key); n > 1 && key[0] == '"' && key[n-1] == '"' {
		key = key[1 : n-1]
	}
	return key, true, nil
}

// IdempotencyText returns an Idempotency-Key that may be any text, or "" if there is none.
func IdempotencyText(h http.Header) (string, *nodepb.Fault) {
	key, given, f := IdempotencyHeader(h)
	if given && (key == "" || len(key) > limits.IdempotencyKey) {
		return "", Invalid(IdempotencyName, fmt.Sprintf("must be 1 to %d bytes", limits.IdempotencyKey))
	}
	return key, f
}

// Accepts reports whether the Accept headers, if any, allow the media type.
func Accepts(h http.Header, media string) bool {
	values := h.Values("Accept")
	kind, _, _ := strings.Cut(media, "/")
	for _, part := range strings.Split(strings.Join(values, ","), ",") {
		name, params, err := mime.ParseMediaType(part)
		if err != nil || name != media && name != kind+"/*" && name != "*/*" {
			continue
		}
		if q, err := strconv.ParseFloat(params["q"], 64); err != nil || q > 0 {
			return true
		}
	}
	return len(values) == 0
}

// joinLists puts each of the headers that hold a list on one line (RFC 9110, section 5.3), because
// Header.Get and http.ServeContent read only the first.
func joinLists(h http.Header) {
	for _, name := range [...]string{"Content-Encoding", "If-Match", "If-None-Match"} {
		if len(h[name]) > 1 {
			h.Set(name, strings.Join(h[name], ", "))
		}
	}
}
