package control

import (
	"slices"
	"strconv"

	"github.com/rookery-im/rookery/internal/feature"
)

// JoinTokenPrefix begins the names of the records that make join tokens valid.
const JoinTokenPrefix = "join-token/"

// Revokes reports whether a node was removed permanently. The view may be nil.
func (v *View) Revokes(node string) bool { return v != nil && slices.Contains(v.Revoked, node) }

// revokes reports whether a view lists m as revoked. An older node would not understand why its
// links are refused.
func (s *state) revokes(m Member) bool {
	return m.State == Removed && !m.expired && s.level() >= feature.Recovery
}

// RemoveAbsent makes the removal of a gateway by Expire permanent, even if it has just returned.
// The name is its id or number.
func (c *Control) RemoveAbsent(name string, done func(Member, error)) {
	var m Member
	c.enqueue(operation{done: func(err error) { done(m, err) }, decide: func(d *draft) error {
		var ok bool
		m, ok = d.members[name]
		if number, err := strconv.ParseUint(name, 10, 16); !ok && err == nil {
			m, ok = d.byNumber(uint16(number))
		}
		if !ok || m.Has(RoleData) || m.State == Removed && !m.expired {
			return ErrNoMember
		}
		m.expired = false
		d.become(m, Removed)
		return nil
	}})
}
