package limits

import "time"

// The roll call of a shard's new leader.
const (
	RollCallRepeat  = time.Second     // until a node that has not answered is asked again
	RollCall        = time.Minute     // the longest wait for a node that is heard and does not answer
	RollCallProfile = 2 * time.Second // how long a request for a profile waits for the end
	RollCallHeld    = 65_536          // inputs that wait for the end, and as many users who have missed one
	RollCallRelease = 128             // held inputs that run in one tick afterwards
)

// Devices that a draining node has sent to another.
const (
	RedirectWait = 5 * time.Second // how long such a device still counts as online
	Redirects    = 65_536          // redirects of one shard within that time; beyond them, the oldest end early
)
