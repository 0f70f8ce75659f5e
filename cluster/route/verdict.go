package route

import (
	"strings"
	"time"

	wirepb "github.com/rookery-im/rookery/proto/rookery/wire/v1"
)

const (
	// TrustedAfter is how long a link or a node must be free of symptoms before its fault is
	// forgotten, so that leaders do not follow a fault that comes and goes.
	TrustedAfter = 30 * time.Second
	// recoveringAfter is when the status begins to say that the fault seems to be over.
	recoveringAfter = TrustedAfter / 2
	// persistsAfter is how long a delay or a slowness must last to be a fault.
	persistsAfter = 8 * time.Second
)

// Cause is the kind of a fault of a link or a node.
type Cause = wirepb.Finding_Cause

// CauseName returns a cause's word in logs and metrics.
func CauseName(c Cause) string { return strings.ToLower(c.String()) }

// verdict keeps the cause of a fault until there has been no symptom for TrustedAfter.
type verdict struct {
	cause Cause
	well  time.Duration // since the last symptom
}

// symptom records a sign of a fault, and the fault itself if the signs so far prove it.
func (v *verdict) symptom(of Cause, proves bool) {
	v.well = 0
	if proves {
		v.cause = max(v.cause, of)
	}
}

// pass adds time without a symptom, and reports whether all earlier symptoms are forgotten.
func (v *verdict) pass(passed time.Duration) (forgotten bool) {
	if v.well += passed; v.well < TrustedAfter {
		return false
	}
	v.cause = wirepb.Finding_NONE
	return true
}

func (v *verdict) recovering() bool { return v.well >= recoveringAfter }

// persistence is the time in which a condition has held, less the time in which it has not.
type persistence time.Duration

// holds records some more time, and reports whether the condition holds and has persisted.
func (p *persistence) holds(now bool, passed time.Duration) bool {
	if !now {
		passed = -passed
	}
	*p = min(max(*p+persistence(passed), 0), persistence(persistsAfter))
	return now && *p == persistence(persistsAfter)
}
