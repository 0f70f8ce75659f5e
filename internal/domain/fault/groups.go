package fault

import (
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// TooManyToCover is the error for a list, a search or an export of a bot that is in more groups than those cover.
func TooManyToCover() *nodepb.Fault {
	return New(FailedPrecondition, ReasonGroupLimit,
		"user: is in more than the %d groups that this call can cover; list them page by page with GET /v1/server/groups", limits.Conversations)
}
