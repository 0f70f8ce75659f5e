package user

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// Settings apply to all users.
type Settings struct {
	// TimeToLive is the longest time that an entry waits, and that a device may stay away.
	TimeToLive time.Duration
	// MailboxEntries and MailboxBytes limit a mailbox. One sender may use
	// 1/limits.SenderShare of each.
	MailboxEntries, MailboxBytes int
	// HistoryBytes is the quota of a history, or 0 for none.
	HistoryBytes uint64
	// PushDelay is how long a connected device has to ack a message before it is
	// notified. 0 means the default.
	PushDelay time.Duration
}

// DefaultSettings returns the values of package limits.
func DefaultSettings() Settings {
	return Settings{TimeToLive: limits.TimeToLive, MailboxEntries: limits.MailboxEntries, MailboxBytes: limits.MailboxBytes}
}

// Validate reports every fault.
func (set Settings) Validate() error {
	var errs []error
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf("user: "+format, args...))
		}
	}
	check(set.TimeToLive >= time.Millisecond, "time to live: %v is below a millisecond", set.TimeToLive)
	check(set.MailboxEntries >= limits.SenderShare, "mailbox: %d entries are too few: a sender's share would be 0", set.MailboxEntries)
	check(set.MailboxBytes >= limits.SenderShare*limits.Message, "mailbox: with %d bytes a sender's share is smaller than the largest message", set.MailboxBytes)
	check(set.PushDelay >= 0, "push delay: %v is negative", set.PushDelay)
	return errors.Join(errs...)
}

// ttl in milliseconds.
func (set Settings) ttl() uint64 { return uint64(set.TimeToLive.Milliseconds()) }

// pushDelay in milliseconds.
func (set Settings) pushDelay() uint64 { return millis(cmp.Or(set.PushDelay, limits.PushDelay)) }

// refresh is how stale a device's stored last-seen time may be, in milliseconds.
func (set Settings) refresh() uint64 {
	return min(uint64(limits.SeenWithin.Milliseconds()), set.ttl()/4)
}

func (u *State) refreshSettings() {
	if u.kind.current != nil {
		u.settings = u.kind.current()
	}
}
