package rest

import (
	"math"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// ListDefault is how many entries a page has by default.
const ListDefault = 100

// Parameter validates and stores the value of one query parameter.
type Parameter func(name, value string) *nodepb.Fault

// Parameters names what a query may hold.
type Parameters map[string]Parameter

// ReadQuery reads a URL's query. It refuses unknown and repeated parameters.
func ReadQuery(u *url.URL, into Parameters) *nodepb.Fault {
	query, err := url.ParseQuery(u.RawQuery)
	if err != nil {
		return Invalid("query", "is not well-formed: write a semicolon as %3B, and a percent sign as %25")
	}
	delete(query, "_") // jQuery and polyfills of fetch add it to bypass caches
	for name, values := range query {
		shown := name[:min(len(name), limits.UserID)]
		if len(values) != 1 {
			return Invalid(shown, "is given twice")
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

// Flag reads a parameter that is true or false. It ignores the rest of the query.
func Flag(u *url.URL, name string) (bool, *nodepb.Fault) {
	values, given := u.Query()[name]
	if given && (len(values) > 1 || values[0] != "true" && values[0] != "false") {
		return false, Invalid(name, "must be true or false, and given once")
	}
	return given && values[0] == "true", nil
}

// NumberParameter reads a 64-bit number; what names it in the error.
func NumberParameter(to *uint64, what string) Parameter {
	return func(name, value string) *nodepb.Fault {
		var err error
		if *to, err = strconv.ParseUint(value, 10, 64); err != nil {
			return Invalid(name, "must be "+what)
		}
		return nil
	}
}

// LimitParameter reads the size of a page.
func LimitParameter(to *uint32, most int) Parameter {
	return func(name, value string) *nodepb.Fault {
		limit, err := strconv.ParseUint(value, 10, 32)
		if err != nil || limit < 1 || limit > uint64(most) {
			return Invalid(name, "must be 1 to "+strconv.Itoa(most))
		}
		*to = uint32(limit)
		return nil
	}
}

// IDParameter reads a user or group id, which may be empty.
func IDParameter(to *string, check func(string) error) Parameter {
	return func(name, value string) *nodepb.Fault {
		*to = RestorePlus(value)
		if err := check(*to); err != nil && value != "" {
			return Invalid(name, err.Error())
		}
		return nil
	}
}

// UserParameter reads the id of the user for whom a backend acts, which may be empty. Unlike
// IDParameter it refuses a space, or whoever picks the name "a b" would act as the user a+b.
func UserParameter(to *string) Parameter {
	return func(name, value string) *nodepb.Fault {
		if err := ident.CheckUser(value); err != nil && value != "" {
			return Invalid(name, err.Error())
		}
		*to = value
		return nil
	}
}

// RestorePlus reads a space as a plus sign that a form encoder would have escaped. Ids hold
// no spaces, and many begin with a plus sign.
func RestorePlus(value string) string { return strings.ReplaceAll(value, " ", "+") }

// durationText matches a duration in protobuf's JSON form (30s, 0.5s) or in Go's (1m30s).
var durationText = regexp.MustCompile(`^(0|([0-9]+(\.[0-9]+)?(ms|s|m|h))+)$`)

// Duration parses a parameter. A value that overflows becomes the longest duration.
func Duration(value string) (time.Duration, bool) {
	if !durationText.MatchString(value) {
		return 0, false
	}
	d, err := time.ParseDuration(value)
	if err != nil {
		return math.MaxInt64, true
	}
	return d, true
}
