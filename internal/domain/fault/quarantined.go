package fault

import (
	"time"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// QuarantineWait is how long a client should wait before it asks a quarantined actor again.
const QuarantineWait = 5 * time.Second

// Quarantined returns the fault with which a quarantined actor of a kind, such as "user", refuses a request.
func Quarantined(kind string) *nodepb.Fault {
	f := New(Unavailable, ReasonQuarantined, "the %s is quarantined after a server error; try again later, and tell the operator if this persists", kind)
	f.RetryAfterMs = uint32(QuarantineWait.Milliseconds())
	return f
}

// IsQuarantined reports whether a quarantined actor has refused a request. That can last for hours, so a
// caller that asks many actors goes on with the others.
func IsQuarantined(f *nodepb.Fault) bool { return f.GetReason() == ReasonQuarantined }

// UnlessQuarantined returns f, or nil if IsQuarantined.
func UnlessQuarantined(f *nodepb.Fault) *nodepb.Fault {
	if IsQuarantined(f) {
		return nil
	}
	return f
}
