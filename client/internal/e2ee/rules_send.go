package e2ee

import (
	"bytes"
	"slices"
)

// These rules decide whether a message is encrypted, and who gets it.
//
//   - Any sign of keys means encryption for good, and a refused lookup never means plaintext (encrypts,
//     memberEncrypts, statusIsPlain, withheld, unlisted, isChannel). The server can hide keys.
//   - Where encryption is forbidden, the user must agree to plaintext (wouldEncrypt). The ban is only the
//     server's word.
//   - That agreement does not cover a message that was written before it (agreement.excludes). The message's
//     author saw a lock.
//   - Content and keys go only to approved devices, under an accepted key (recipients, addresses, hasOnlyIDs,
//     keyChangedInOutbox, forwardsKeys). README.md says who is trusted for what.
//   - A message that has waited for its recipient goes only to the key that it has waited for
//     (resetWhileWaiting). A password is enough to return with another key.
//   - A user without keys, or with an unapproved device, is looked up again for a message (freshForPlaintext
//     (directory.go), checkApprovals (send.go)). Neither first keys nor an approval make the server refuse
//     the message.
//   - A group does not wait for a quarantined member whose key is pinned (keyMayFollow). That member's sender
//     key waits instead, until its devices are confirmed.
//   - A session is used for sending in one run only (maySend). The store may be an old copy.
//   - A sender key is replaced when one of its holders may have gone (heldOutside,
//     groupState.devicesChanged). Whoever has left must not read on.
//   - A message is repeated only for a user and key that it was meant for, unless its sender says so
//     (takesRequest, entitled, goesWith). A reset or a join must not open the past.
//   - The sender is told if no device of a user can read a message (mayBeRead). The message's tick would be
//     false.

// encrypts reports whether a user expects encryption. That includes one who is logged out or is just
// logging in, and one whose devices have keys but no valid certificate. It depends only on stored records,
// and never ends, so that nothing which was written under a lock can leave in plaintext.
func (dr *directory) encrypts(user string) bool {
	p := dr.peer(user)
	return p.Key != nil || p.HadKeys || p.hasIdentity()
}

// memberEncrypts is encrypts for a member of a group. This device counts as soon as the server takes its keys.
func (dr *directory) memberEncrypts(user string) bool {
	if dr.encrypts(user) {
		return true
	}
	return user == dr.env.self.User && dr.account.hasDirectory()
}

// keyMayFollow reports whether a group message or a status post goes out before a user's devices are
// confirmed. Its key then waits in the direct conversation, which confirms them. A user without a pinned
// key would get none, and would not be entitled to a repair.
func (dr *directory) keyMayFollow(user string) bool {
	return dr.lookup(user).quarantined && dr.peer(user).Key != nil
}

// withheld reports whether a failed lookup only leaves a user out of a status post, instead of failing the post.
func (dr *directory) withheld(user string) bool {
	switch f := dr.lookup(user).failure; {
	case f == nil:
		return false
	case f.hidden():
		return true
	default:
		return f.Code == "rate_limited" && !dr.encrypts(user) // the daily limit, for a user without known keys
	}
}

// statusIsPlain reports whether a status post goes in plaintext. users are its audience and this user.
func (dr *directory) statusIsPlain(users []string) bool {
	if len(users) == 1 && dr.account.Seed != nil {
		return false // the server may have hidden the audience
	}
	for _, user := range users {
		switch {
		case dr.withheld(user):
			return false // a server that refuses a lookup gets no plaintext for it
		case user != dr.env.self.User && dr.encrypts(user):
			return false
		}
	}
	return true
}

// isChannel reports whether a group is a channel, which is never encrypted. The server's word
// must not end a group's encryption.
func (gs *groups) isChannel(id string, listed listedGroup) bool {
	return listed.Type == "CHANNEL" && !gs.record(id).Encrypted
}

// unlisted answers for a group whose members the server has refused to list.
func (gs *groups) unlisted(f failure, encrypted bool) Sealed {
	switch {
	case encrypted:
		return refused(ReasonFailed, "you are not a member of the group, or the server does not list its members")
	case !gs.account.hasDirectory():
		return Sealed{} // nobody has keys on this server
	case f.Code == "not_found": // as the server answers a send
		f.Code = "permission_denied"
	}
	return f.refusal("the server does not say whether the group is encrypted")
}

// wouldEncrypt reports whether a result of prepare shows an encrypted conversation. Where the server
// forbids encryption, such a conversation needs the user's agreement to plaintext.
func (s Sealed) wouldEncrypt() bool {
	if s.Encrypted {
		return true
	}
	return s.Refusal != nil && (s.Refusal.Reason == ReasonNotApproved || s.Refusal.Reason == ReasonKeyChanged)
}

// excludes reports whether a message was written before the user agreed to plaintext.
func (a agreement) excludes(id string) bool {
	written := writtenAt(id)
	return slices.Contains(a.Unsent, id) || written != 0 && written < a.At
}

// recipients returns the devices that may be sent content.
func (p peerRecord) recipients() []deviceRecord {
	if p.Changed {
		return nil
	}
	return p.approved()
}

// addresses reports whether a message is for a device of its recipient or of this user.
func (t target) addresses(user string, device uint32) bool {
	if user != t.To.User {
		return t.only == nil && !t.theirs
	}
	return t.only == nil || slices.Contains(t.only, device)
}

// hasOnlyIDs reports whether a message has no content or key, so that it needs neither approval nor a
// verified number.
func (r sentRecord) hasOnlyIDs() bool {
	requestOrReport := r.Repair && r.Resends == "" && r.To.Group == ""
	return r.OnlyIDs || requestOrReport
}

// keyChangedInOutbox reports whether a key or a repeated message would reach an account key that came
// after it was queued.
func (dr *directory) keyChangedInOutbox(r sentRecord) bool {
	if !r.Internal || r.hasOnlyIDs() {
		return false
	}
	return dr.peer(r.To.User).Since > r.SealedAt
}

// resetWhileWaiting reports whether a message is bound to another safety number than the present one. While
// there is no number, one of the two users has no account key, and nothing can be encrypted.
func (m *Machine) resetWhileWaiting(o Outgoing) bool {
	if o.SafetyNumber == "" {
		return false
	}
	number := m.safetyNumber(o.To.User)
	return number != "" && !sameCode(o.SafetyNumber, number)
}

// maySend reports whether a run may send a message, or a signal, to an identity in this session.
func (s sessionRecord) maySend(identity []byte, run uint64, signal bool) bool {
	if s.Run != run {
		return false // the store may be an old copy, whose next message keys have been used since
	}
	return s.Signal == signal && bytes.Equal(s.Identity, identity)
}

// forwardsKeys reports whether a sibling that asks for help gets others' sender keys. Both devices must be approved.
func (rp *repairer) forwardsKeys(siblingApproved bool) bool {
	return siblingApproved && rp.account.Seed != nil
}

// heldOutside reports whether a device has the key that is not among the given ones.
func (k *outboundKey) heldOutside(identities map[Address][]byte) bool {
	for address, had := range k.shares {
		if !bytes.Equal(identities[address], had.identity) {
			return true
		}
	}
	return false
}

// devicesChanged reports whether a member's devices have changed since the last answer about its group.
// The member's epoch says so, unless the group's epochs cannot be compared.
func (state *groupState) devicesChanged(group listedGroup, member listedMember) bool {
	switch {
	case group.Epoch == state.epoch:
		return false
	case group.Epoch < state.epoch:
		return true // the server has been restored
	case group.Encrypted && !state.flagged:
		return true // the epoch of a plain group may have missed changes of devices
	}
	return member.Epoch > state.epoch
}

// takesRequest reports whether a device's request for a kept message is considered at all.
func (r sentRecord) takesRequest(from Address, blocked bool) bool {
	if blocked && r.To.Group == "" {
		return false // a blocked user gets only the messages of groups
	}
	return r.Requests[from.String()] < maxRequests
}

// entitled reports whether a message was meant for the device's user, under the account key that the
// user has now.
func (rs *resender) entitled(a Address, r sentRecord) bool {
	meant, p := max(r.SealedAt, r.Granted[a.User]), rs.directory.peer(a.User)
	switch {
	case r.Repair:
		return false // see noRepair
	case rs.env.now().After(r.Expires):
		return false
	case p.Since >= meant:
		return false // or whoever resets an account could ask for its past messages
	case p.Changed:
		return false // the user has yet to accept the new safety number
	case r.To.Group != "":
		since, member := rs.groups.members(r.To.Group)[a.User]
		return member && since < meant
	}
	return slices.Contains(r.To.parties(rs.env.self), a.User) && r.target().addresses(a.User, a.Device)
}

// mayBeRead reports whether one of a user's devices may still read a message that was encrypted for holders.
// overdue means that no confirmation has come in time.
func mayBeRead(devices []deviceRecord, holders []uint32, overdue bool) bool {
	// A device that cannot report, such as one without keys, may have sent the ack.
	silent := slices.ContainsFunc(devices, func(d deviceRecord) bool { return !d.Confirms })
	if overdue && silent {
		return false
	}
	return slices.ContainsFunc(devices, func(d deviceRecord) bool { return slices.Contains(holders, d.ID) })
}

// goesWith reports whether SendAgain sends r along with the message id in a conversation. That message goes
// with its edits and its deletion, and with what applies to the whole conversation, such as a timer.
func (r sentRecord) goesWith(id string, to Conversation) bool {
	if r.To != to || r.Kind != KindControl {
		return false
	}
	return r.ReplyTo == "" || canonicalID(r.ReplyTo) == id
}
