package admin

import (
	"context"
	"net/http"
	"strings"

	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/moderation/purge"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Purge is the response of POST and GET /v1/users/{id}/purge.
type Purge = purge.Status

// PurgeDone is the state of a purge that has finished.
const PurgeDone = purge.Done

// purgeCall returns the handler that applies a method of purge.Client to the user in the path.
func (a Accounts) purgeCall(call func(purge.Client, context.Context, string) (Purge, *nodepb.Fault)) Handler {
	return func(r *http.Request) (any, error) {
		id := strings.TrimPrefix(r.PathValue("id"), "user:")
		if err := ident.CheckUser(id); err != nil {
			return nil, badRequest("id: %w", err)
		}
		status, f := call(purge.Client{Actors: a.Actors}, r.Context(), id)
		if f != nil {
			return nil, faultError(f)
		}
		return status, nil
	}
}
