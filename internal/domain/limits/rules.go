package limits

import "time"

// Limits of the operator's rules for users.
const (
	StrangersMax = 10_000         // the highest daily limit on strangers
	NewAccount   = 24 * time.Hour // how long an account has the lower limit

	RuleChecks     = 4096            // frames that wait for the rules on one loop
	RuleChecksEach = 512             // of one session
	FormerGroups   = 8192            // of one user, that are searched for one that it has shared with another; an export reads so many at once
	RuleTimeout    = 2 * time.Second // for one check

	// KeysUpdate is how long after its hello an updated SDK may take to replace the keys of release 0.2.
	KeysUpdate = 5 * time.Second
)
