package e2ee

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/google/uuid"
)

// These rules decide who may edit or delete a message.
//
// Start at judgeChange. The application lets only an Encrypted message change another, and only
// a message of the same sender unless RemovedBy is set.
//
//   - Deleting another's message needs a reach that covers it, and the role in the server's list if the
//     server gives one (deletesInGroup, deletionCounts, mayDelete, admins.reaches). The server can end a
//     role, and cannot give a reach.
//   - A former admin's deletion counts only for the target that its entry named (entry.reachedBeforeDemotion,
//     namesTarget). The former admin could put another deletion into a repair.
//   - A former member obeys the admins that it knew (formerDeletion, belongsTo, takesDirectDeletion,
//     mayDeleteDirectly). A former member gets no list.
//   - A new account key cannot change earlier messages until it is verified, or an earlier device uses it
//     (changesEarlierKey, protects, authors, isAuthor). The server can reset a key.
//   - A backdated timer is Unverified (isBackdatedTimer). The server chooses the timer's time.

// judgeChange returns the protection of a decrypted message, which is lower if the message changes others
// without the right. removedBy is its sender if it is an admin's deletion.
func (ib *inbox) judgeChange(e *entry, d decrypted, sender Protection) (p Protection, removedBy string) {
	p = sender
	switch {
	case sender == Encrypted && d.deletesInGroup() && ib.admins.deletionCounts(e, d.header.ReplyTo):
		removedBy = d.header.From.User
	case ib.directory.changesEarlierKey(d):
		p = Unverified
	}

	if e.isBackdatedTimer(d) {
		p = Unverified
	}
	return p, removedBy
}

// deletesInGroup reports whether a message is an application's deletion in a group.
func (d decrypted) deletesInGroup() bool {
	h := d.header
	if h.To.Group == "" || h.Control {
		return false
	}
	return h.Kind == KindControl && hasBody(d.payload, "delete")
}

// deletionCounts reports whether the deletion that an entry stands for has an admin's right.
func (ad *admins) deletionCounts(e *entry, target string) bool {
	switch {
	case e.Unannounced:
		return false // a later announcement gives no right to what came before it
	case ad.mayDelete(e.In.Conversation.Group, e.In.From.User, target):
		return true
	}
	return e.reachedBeforeDemotion(target) // the role may have ended while the entry waited
}

// mayDelete reports whether a user may delete another's message now.
func (ad *admins) mayDelete(group, user, target string) bool {
	state := ad.groups.state(group)
	switch {
	case !ad.reaches(group, user, target):
		return false
	case state.failure != nil:
		// After any failed lookup, the stored reach decides alone. The server lists no roles to a
		// user who has left the group, or seen it deleted.
		return true
	}
	return slices.Contains(state.admins, user) // the server can end a role at any time
}

// reaches reports whether this device takes a user for an admin with power over a message.
func (ad *admins) reaches(group, user, target string) bool {
	r, _ := ad.record(group)
	since, isAdmin := ad.reachOf(r, group, user)
	return isAdmin && writtenAt(target) >= since
}

// reachedBeforeDemotion reports whether a former admin's deletion still counts, because this entry
// precedes the demotion in the group's order.
func (e *entry) reachedBeforeDemotion(target string) bool {
	switch {
	case e.Reach == nil:
		return false // its sender was no admin at its place
	case writtenAt(target) < *e.Reach:
		return false
	}
	// The envelope must name the target. Otherwise its sender could put another into a later repair.
	return namesTarget(e.In.Payload, target)
}

// namesTarget reports whether a payload is a Megolm envelope that names target. Without the sender's key,
// that is only the server's word.
func namesTarget(payload []byte, target string) bool {
	kind, _, body := parseEnvelope(payload)
	if kind != typeMegolm || len(body) <= sessionIDSize {
		return false
	}
	id, err := uuid.Parse(target)
	return err == nil && bytes.HasPrefix(body[sessionIDSize:], append([]byte(targetPrefix), id[:]...))
}

// formerDeletion returns the message that a direct control deletes, or nil.
func (d decrypted) formerDeletion() *groupMessage {
	if !d.header.Control || d.header.To.Group != "" {
		return nil
	}
	var c control
	if json.Unmarshal(d.payload, &c) != nil || c.Deleted == nil {
		return nil
	}

	// The sender has chosen both ids, and they become part of a record's key.
	validGroup := c.Deleted.Group != "" && len(c.Deleted.Group) <= maxGroupID
	if !validGroup || uuid.Validate(c.Deleted.ID) != nil {
		return nil
	}
	return c.Deleted
}

// belongsTo reports whether this user is in an encrypted group. A former member may have returned.
func (gs *groups) belongsTo(group string) bool {
	return gs.record(group).Encrypted && gs.state(group).failure == nil
}

// takesDirectDeletion reports whether a user may send a group's deletion as a direct control.
// Only a current member can check that the sender is one too.
func (gs *groups) takesDirectDeletion(group, from string) bool {
	return !gs.belongsTo(group) || gs.members(group)[from] != 0
}

// mayDeleteDirectly is mayDelete for such a control. A former member obeys the admins that it knew when it left.
func (ad *admins) mayDeleteDirectly(group, user, target string) bool {
	if ad.groups.belongsTo(group) {
		return ad.mayDelete(group, user, target)
	}
	return ad.reaches(group, user, target)
}

// changesEarlierKey reports whether a message edits or deletes one that its sender's key does not reach.
func (dr *directory) changesEarlierKey(d decrypted) bool {
	h := d.header
	switch {
	case h.Kind != KindControl || h.ReplyTo == "":
		return false // it changes no message
	case dr.holdsKeyOf(h.From.User):
		return false
	case !dr.peer(h.From.User).protects(h.ReplyTo):
		return false
	}
	return mayHaveBody(d.payload, "edit") || mayHaveBody(d.payload, "delete")
}

// protects reports whether one of the user's messages is out of the reach of the pinned key.
func (p peerRecord) protects(id string) bool {
	switch {
	case p.Earlier == nil:
		return false // the key has not been reset
	case p.Verified:
		return false // the new key is not the server's
	}
	at := writtenAt(id)
	return at < p.Earlier.Before || slices.Contains(p.Earlier.Latest, at)
}

// authors returns the identities of the devices that may change all of the user's messages.
func (p peerRecord) authors() (list [][]byte) {
	if p.Earlier != nil && !p.Verified {
		return p.Authors
	}
	for _, d := range p.approved() {
		list = append(list, d.Identity)
	}
	return list
}

// isAuthor reports whether a device could change all of the user's messages before the reset.
func (p peerRecord) isAuthor(identity []byte) bool {
	return identity != nil && slices.ContainsFunc(p.Authors, func(a []byte) bool { return bytes.Equal(a, identity) })
}

// isBackdatedTimer reports whether a message sets a timer from a time long before its place.
func (e *entry) isBackdatedTimer(d decrypted) bool {
	return e.Backdated && d.header.Kind == KindControl && mayHaveBody(d.payload, "timer")
}

// mayHaveBody is hasBody for a rule that refuses. An application's JSON parser may accept more than this one.
func mayHaveBody(payload []byte, name string) bool {
	return hasBody(payload, name) || !json.Valid(payload)
}
