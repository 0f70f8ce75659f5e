package e2ee

import "slices"

// Drafts and the server's history bypass Encrypt and Receive. These methods say how far to trust them.

// draftsKept is how many messages with drafts a group remembers.
const draftsKept = 64

// IsEncrypted reports whether this device knows a conversation to be encrypted. An SDK shows no draft in one.
func (m *Machine) IsEncrypted(c Conversation) bool { return m.inbox.isEncrypted(c) }

// LookupDraft is Lookup for a draft of the message id. A draft names no epoch, so the first one of each
// message asks whether the group is still plain, and later ones do after plainRecheck.
func (m *Machine) LookupDraft(c Conversation, id string) Sealed {
	if m.IsEncrypted(c) {
		return Sealed{Encrypted: true}
	}
	if c.Group != "" {
		if state := m.groups.state(c.Group); !slices.Contains(state.drafts, id) {
			state.drafts = append(state.drafts[max(0, len(state.drafts)-draftsKept+1):], id)
			m.groups.invalidate(c.Group)
		} else if !state.busy && !m.env.within(state.answeredAt, plainRecheck) {
			m.groups.invalidate(c.Group)
		}
	}
	sealed := m.Lookup(c).refuseIfQuarantined()
	if c.Group != "" && !sealed.Wait && sealed.Refusal == nil && len(m.groups.members(c.Group)) == 1 {
		return Sealed{Encrypted: true} // as the message will be
	}
	return sealed
}

// Knows reports whether the device has asked the server what IsEncrypted depends on. If not, it asks,
// and the SDK tries again after the next Answer. A quarantine counts as an answer, like any other refusal,
// because one page may have the messages of many conversations.
func (m *Machine) Knows(c Conversation) bool {
	switch {
	case m.IsEncrypted(c):
		return true
	case !m.account.setUp():
		return false
	case c.Group != "":
		return m.groups.listed(c.Group) || m.groups.state(c.Group).quarantined
	}
	return m.directory.fresh(c.User, forever) || m.directory.lookup(c.User).quarantined
}
