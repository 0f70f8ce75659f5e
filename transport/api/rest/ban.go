package rest

import (
	"time"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// NewBan returns the request for a ban. until is the value of the JSON field "until", or nil for
// a permanent ban. NewBan calls note to add the ban's end time to the call's audit log entry.
func NewBan(until *string, now time.Time, note func(name, value string)) (*nodepb.ManageUser, *nodepb.Fault) {
	m := &nodepb.ManageUser{Body: &nodepb.ManageUser_Banned{Banned: true}}
	if until == nil {
		return m, nil
	}

	end, f := Time("until", *until)
	if f != nil {
		return nil, f
	}
	if !end.After(now) {
		return nil, Invalid("until", "must be in the future")
	}

	m.BannedUntil = uint64(end.UnixMilli())
	note("until", time.UnixMilli(end.UnixMilli()).UTC().Format(time.RFC3339Nano))
	return m, nil
}
