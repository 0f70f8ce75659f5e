package admin

import (
	"net/http"

	"github.com/rookery-im/rookery/transport/internal/destructive"
)

// destructiveInputs lists what the calls that delete, remove or ban read besides their path.
// Such a call is refused if it has anything else.
var destructiveInputs = map[string]destructive.Inputs{
	"DELETE /v1/users/{id}":         {Flags: []string{"media"}},
	"PUT /v1/users/{id}/password":   {Body: true},
	"PUT /v1/users/{id}/ban":        {Body: true},
	"DELETE /v1/nodes/{node}":       {Flags: []string{"force", "yes"}},
	"PUT /v1/settings/{name}":       {Flags: []string{"yes"}, Body: true},
	"DELETE /v1/settings/{name}":    {Flags: []string{"yes"}},
	"POST /v1/bench-users:drop":     {Body: true},
	"POST /v1/join-tokens:revoke":   {Body: true},
	"POST /v1/webhooks/failed:drop": {Body: true},
}

// refusingIgnored applies the rule of package destructive to a route.
func refusingIgnored(pattern string, next http.HandlerFunc) http.HandlerFunc {
	if !destructive.Is(pattern) {
		return next
	}
	return func(w http.ResponseWriter, r *http.Request) {
		if err := checkInputs(r, destructiveInputs[pattern]); err != nil {
			writeError(w, err)
			return
		}
		next(w, r)
	}
}

func checkInputs(r *http.Request, inputs destructive.Inputs) error {
	if f := inputs.CheckQuery(r.URL.RawQuery); f != nil {
		return faultError(f)
	}
	if inputs.Body {
		return nil
	}

	body, err := readText(r, smallBody)
	if err != nil {
		return badRequest("body: must be empty for this call")
	}
	if f := inputs.CheckUnread(body); f != nil {
		return faultError(f)
	}
	return nil
}
