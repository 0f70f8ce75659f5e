// Package redact hides the parts of a configured URL that may hold a secret, for logs, errors and the status.
package redact

import (
	"regexp"
	"strings"
)

const hidden = "(hidden)"

var (
	userInfo = regexp.MustCompile(`(?s)^(\w+://)?.*@`)
	query    = regexp.MustCompile(`(?s)([?#]).*`)
	origin   = regexp.MustCompile(`(?i)^https?://[^/]*`)
	// Hosted receivers put their token in the path.
	longSegment = regexp.MustCompile(`[^/?#]{16,}`)
)

// URL hides the user, the password, the query, the fragment and long segments of the path. The
// URL need not be valid.
func URL(url string) string {
	if strings.ContainsAny(userInfo.FindString(url), "?#") { // an @ in the query, or a ? in the password
		return hidden
	}
	url = query.ReplaceAllString(userInfo.ReplaceAllString(url, "${1}"+hidden+"@"), "${1}"+hidden)
	if start := origin.FindString(url); start != "" {
		return start + longSegment.ReplaceAllString(url[len(start):], hidden)
	}
	return url
}

// IsHidden reports whether a value is a URL of which parts were hidden.
func IsHidden(value string) bool {
	return value == hidden || strings.Contains(value, "://") && strings.Contains(value, hidden)
}

// IfURL is URL for a value that may be something else, such as an email address.
func IfURL(value string) string {
	if strings.Contains(value, "://") {
		return URL(value)
	}
	return value
}
