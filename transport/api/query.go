package api

import (
	"math"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// listDefault is how many entries a page has by default.
const listDefault = 100

// parameter validates and stores the value of one query parameter.
type parameter func(name, value string) *nodepb.Fault

// parameters names what a query may hold.
type parameters map[string]parameter

// readQuery reads a URL's query. It refuses unknown and repeated parameters.
func readQuery(u *url.URL, into parameters) *nodepb.Fault {
	query, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return invalid("query", "is not well-formed")
	}
	for name, values := range query {
		shown := name[:min(len(name), limits.UserID)]
		if len(values) != 1 {
			return invalid(shown, "is given twice")
		}
		if into[name] == nil {
			return fault.New(fault.InvalidArgument, fault.ReasonUnknownField, "%q: unknown parameter", shown)
		}
		if f := into[name](name, values[0]); f != nil {
			return f
		}
	}
	return nil
}

// numberParameter reads a 64-bit number; what names it in the error.
func numberParameter(to *uint64, what string) parameter {
	return func(name, value string) *nodepb.Fault {
		var err error
		if *to, err = strconv.ParseUint(value, 10, 64); err != nil {
			return invalid(name, "must be "+what)
		}
		return nil
	}
}

// limitParameter reads the size of a page.
func limitParameter(to *uint32, most int) parameter {
	return func(name, value string) *nodepb.Fault {
		limit, err := strconv.ParseUint(value, 10, 32)
		if err != nil || limit < 1 || limit > uint64(most) {
			return invalid(name, "must be 1 to "+strconv.Itoa(most))
		}
		*to = uint32(limit)
		return nil
	}
}

// idParameter reads a user or group id, which may be empty.
func idParameter(to *string, check func(string) error) parameter {
	return func(name, value string) *nodepb.Fault {
		*to = restorePlus(value)
		if err := check(*to); err != nil && value != "" {
			return invalid(name, err.Error())
		}
		return nil
	}
}

// restorePlus reads a space as a plus sign that a form encoder would have escaped. Ids hold
// no spaces, and many begin with a plus sign.
func restorePlus(value string) string { return strings.ReplaceAll(value, " ", "+") }

// durationText matches a duration in protobuf's JSON form (30s, 0.5s) or in Go's (1m30s).
var durationText = regexp.MustCompile(`^(0|([0-9]+(\.[0-9]+)?(ms|s|m|h))+)$`)

// duration parses a parameter. A value that overflows becomes the longest duration.
func duration(value string) (time.Duration, bool) {
	if !durationText.MatchString(value) {
		return 0, false
	}
	d, err := time.ParseDuration(value)
	if err != nil {
		return math.MaxInt64, true
	}
	return d, true
}
