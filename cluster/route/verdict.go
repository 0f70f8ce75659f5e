package route

import (
	"strings"
	"time"

	wirepb "github.com/rookery-im/rookery/proto/rookery/wire/v1"
)

const (
	// TrustedAfter is how long a link or a node must be free of symptoms before its fault is
	// forgotten, so that an intermittent fault does not move leaders back and forth.
	TrustedAfter = 30 * time.Second
	// recoveringAfter is the time without symptoms after which the status reports that the fault seems to be over.
	recoveringAfter = TrustedAfter / 2
	// persistsAfter is how long a link must be delayed, or a node slow, before that counts as a fault.
	persistsAfter = 8 * time.Second
)

// Cause is the kind of fault that a link or a node has.
type Cause = wirepb.Finding_Cause

// CauseName returns the name of a cause as it appears in logs and metrics.
func CauseName(c Cause) string { return strings.ToLower(c.String()) }

// verdict keeps the cause of a fault until there has been no symptom for TrustedAfter.
type verdict struct {
	cause Cause
	well  time.Duration // time since the last symptom
}

// symptom records a symptom of a fault, which restarts the recovery time. The cause is recorded only if the argument proves
// is true, which means that there is enough evidence to declare the fault.
func (v *verdict) symptom(of Cause, proves bool) {
	v.well = 0
	if proves {
		v.cause = max(v.cause, of)
	}
}

// pass records an interval without a symptom. After TrustedAfter without symptoms, pass clears the verdict and returns
// true.
func (v *verdict) pass(passed time.Duration) (forgotten bool) {
	if v.well += passed; v.well < TrustedAfter {
		return false
	}
	v.cause = wirepb.Finding_NONE
	return true
}

func (v *verdict) recovering() bool { return v.well >= recoveringAfter }

// persistence is the time for which a condition was true, minus the time for which it was false.
type persistence time.Duration

// holds records whether the condition was true during the last interval. It reports whether the condition is true now and
// has persisted for persistsAfter.
func (p *persistence) holds(now bool, passed time.Duration) bool {
	if !now {
		passed = -passed
	}
	*p = min(max(*p+persistence(passed), 0), persistence(persistsAfter))
	return now && *p == persistence(persistsAfter)
}
