package overload

import (
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/domain/fault"
)

// The backend must still be able to send messages when users' sends are refused. A webhook receiver may need to send a
// message before it can finish an event, so refusing that send could keep the queue of webhook events from shrinking.
func TestNearlyFullDiskRefusesUsersFirst(t *testing.T) {
	const reserve = 256 << 20
	for _, c := range []struct {
		freeMiB        int64
		users, backend bool // whether users and the backend are allowed to send
	}{{768, true, true}, {767, false, true}, {512, false, true}, {511, false, false}, {0, false, false}} {
		var l Limiter
		l.SetDiskLevel(DiskLevelOf(c.freeMiB<<20, reserve))
		for byBackend, want := range map[bool]bool{false: c.users, true: c.backend} {
			f := l.Admit(time.Now(), Send{From: "alice", To: "bob", ByBackend: byBackend})
			isRetryable := f.GetCode() == string(fault.Unavailable) && f.GetReason() == fault.ReasonDiskFull && f.GetRetryAfterMs() > 0
			if (f == nil) != want || f != nil && !isRetryable {
				t.Errorf("%d MiB free, by the backend %v: %v", c.freeMiB, byBackend, f)
			}
		}
	}
}
