// Package destructive has the rule for calls that delete, remove or ban: they ignore no part of
// a request. The part that a call ignores may be the one that limits what the caller wants deleted.
//
// The client API and the admin API apply the rule to each such route before its handler runs.
// A route takes no query and no body, unless its API lists Inputs for it.
package destructive

import (
	"bytes"
	"maps"
	"net/url"
	"regexp"
	"slices"

	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/strictjson"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

var routes = regexp.MustCompile(`^DELETE |^(PUT|POST) .*(/ban|/close|/purge|/dismiss|/password|/blocks/\{user\}|/settings/\{name\}|:drop|:revoke)$`)

// Is reports whether the route with a ServeMux pattern deletes, removes or bans.
func Is(pattern string) bool { return routes.MatchString(pattern) }

// Inputs are what a route's handler reads besides its path.
type Inputs struct {
	Flags      []string // parameters that are true or false
	Parameters []string // other parameters, whose values the handler checks
	Body       bool     // the handler reads the body, and refuses unknown fields
}

// CheckQuery refuses a query that the handler would not obey in full.
func (in Inputs) CheckQuery(raw string) *nodepb.Fault {
	query, err := url.ParseQuery(raw)
	if err != nil {
		return fault.New(fault.InvalidArgument, "", "query: is not well-formed: write a semicolon as %%3B, and a percent sign as %%25")
	}
	delete(query, "_") // jQuery and polyfills of fetch add it to bypass caches

	for _, name := range slices.Sorted(maps.Keys(query)) {
		values := query[name]
		switch {
		case !in.hasParameter(name):
			return fault.New(fault.InvalidArgument, fault.ReasonUnknownField, "%.64q: unknown parameter", name)
		case len(values) > 1:
			return fault.New(fault.InvalidArgument, "", "%s: is given twice", name)
		case slices.Contains(in.Flags, name) && values[0] != "true" && values[0] != "false":
			return fault.New(fault.InvalidArgument, "", "%s: must be true or false, and given once", name)
		}
	}
	return nil
}

func (in Inputs) hasParameter(name string) bool {
	return slices.Contains(in.Flags, name) || slices.Contains(in.Parameters, name)
}

// noBody is what HTTP libraries send for a body without content. PHP writes an empty map as [].
var noBody = regexp.MustCompile(`^\s*(\{\s*\}|\[\s*\]|null|"")?\s*$`)

// CheckUnread refuses a body that the handler does not read, unless it is empty.
func (in Inputs) CheckUnread(body []byte) *nodepb.Fault {
	if noBody.Match(body) {
		return nil
	}
	name := firstField(body)
	switch {
	case name == "":
		return fault.New(fault.InvalidArgument, "", "body: must be empty for this call")
	case in.hasParameter(name):
		return fault.New(fault.InvalidArgument, fault.ReasonUnknownField, "%s: belongs in the query, as ?%s=; this call takes no body", name, name)
	}
	return fault.New(fault.InvalidArgument, fault.ReasonUnknownField, "%s: unknown field; this call takes no body", strictjson.Shown(name))
}

var formField = regexp.MustCompile(`^\w+=`)

// firstField returns the first name in a JSON object or a form, or "".
func firstField(body []byte) string {
	if members, _ := strictjson.Object(body); len(members) > 0 {
		return members[0].Name
	}
	return string(bytes.TrimSuffix(formField.Find(body), []byte("=")))
}
