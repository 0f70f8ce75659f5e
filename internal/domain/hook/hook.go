// Package hook names the events that webhooks report, and holds the operator's choice among them.
package hook

import (
	"fmt"
	"slices"
	"strings"
)

// Type is a kind of event. The numbers are stored.
type Type uint32

// The types of event.
const (
	MessageAccepted Type = iota
	MessageDelivered
	MessageRead
	UserCreated
	UserDeleted
	DeviceLinked
	DeviceUnlinked
	GroupChanged
	UserOnline
	UserOffline
	ReportCreated
)

var names = []string{
	"message.accepted", "message.delivered", "message.read", "user.created", "user.deleted",
	"device.linked", "device.unlinked", "group.changed", "user.online", "user.offline", "report.created",
}

// Names lists the names of all types.
func Names() []string { return slices.Clone(names) }

// String is the type's name in requests and settings. It is empty for an unknown type.
func (t Type) String() string {
	if t >= Type(len(names)) {
		return ""
	}
	return names[t]
}

// Filter selects events. A nil Filter selects none.
type Filter struct {
	types uint32   // one bit for each
	users []string // sorted
}

// NewFilter selects the named types. If there are users, it selects only the messages for them.
// Without types it selects all, or with users the three types about messages.
func NewFilter(types, users []string) (*Filter, error) {
	switch {
	case len(types) > 0:
	case len(users) > 0:
		types = names[:MessageRead+1]
	default:
		types = names
	}
	f := &Filter{users: slices.Sorted(slices.Values(users))}
	for _, name := range types {
		i := slices.Index(names, name)
		if i < 0 {
			return nil, fmt.Errorf("%q is not one of %s", name, strings.Join(names, ", "))
		}
		f.types |= 1 << i
	}
	return f, nil
}

// Wants reports whether events of a type are selected.
func (f *Filter) Wants(t Type) bool { return f != nil && f.types&(1<<t) != 0 }

// WantsFor is Wants for an event about a direct message to a user.
func (f *Filter) WantsFor(t Type, user string) bool {
	return f.Wants(t) && (len(f.users) == 0 || f.Named(user))
}

// Named reports whether the user is one of Users.
func (f *Filter) Named(user string) bool {
	_, ok := slices.BinarySearch(f.Users(), user)
	return ok
}

// Users are those whose messages are selected. If there are none, all messages are.
func (f *Filter) Users() []string {
	if f == nil {
		return nil
	}
	return f.users
}
