package e2ee

import (
	"cmp"
	"slices"
	"time"
)

// A user whose only devices are still setting up is looked up this often, until setupTime is over.
const setupRecheck = 250 * time.Millisecond

// stage is how far prepare goes.
type stage uint8

const (
	toLookUp  stage = iota // it finds out whether the conversation is encrypted
	toConnect              // it also sets up the sessions
	toSend                 // it also makes sure that a message can be read
)

// target is who a message is for.
type target struct {
	To       Conversation
	only     []uint32 // if set, these devices of the recipient and none of this user
	theirs   bool     // none of this user's other devices, unless it is the recipient
	internal bool
	onlyIDs  bool // see hasOnlyIDs
	signal   bool
	unagreed bool // see sender.lacksAgreement
}

func (r sentRecord) target() target {
	return target{To: r.To, only: r.Devices, theirs: r.Theirs, internal: r.Internal, onlyIDs: r.hasOnlyIDs()}
}

// Lookup reports whether a conversation is encrypted, or why this device cannot send in it. Once it
// has reported that, only AllowPlaintext lets a later message leave in plaintext.
func (m *Machine) Lookup(c Conversation) Sealed { return m.sender.prepare(target{To: c}, toLookUp) }

// Prepare is Lookup that also sets up the sessions, so that the first send need not.
func (m *Machine) Prepare(c Conversation) Sealed { return m.sender.prepare(target{To: c}, toConnect) }

// prepare decides whether to encrypt.
func (sn *sender) prepare(t target, s stage) Sealed {
	if sn.env.forbidden() && !t.internal {
		return sn.prepareForbidden(t)
	}
	return sn.prepareAllowed(t, s)
}

func (sn *sender) prepareAllowed(t target, s stage) Sealed {
	if !sn.account.setUp() {
		return Sealed{Wait: true}
	}
	if t.To.Group != "" {
		return sn.groups.prepare(t.To.Group, s)
	}
	user := t.To.User
	var theirsKnown bool
	if sn.directory.encrypts(user) {
		theirsKnown = sn.directory.freshForSending(user)
	} else {
		theirsKnown = sn.directory.freshForPlaintext(user, s)
	}
	if oursKnown := sn.directory.freshForSending(sn.env.self.User); !theirsKnown || !oursKnown {
		return Sealed{Wait: true, quarantined: sn.directory.lookup(user).quarantined}
	}
	switch {
	case !sn.directory.encrypts(user):
		sealed, _ := sn.directory.lookupFailed(user)
		if sn.directory.lookup(user).failure.hidden() { // the backend may allow the next message at any moment
			sn.directory.invalidate(user)
		}
		return sealed
	case t.onlyIDs:
	case sn.account.Seed == nil:
		return sn.account.notApproved()
	case sn.directory.peer(user).Changed:
		return keyChanged(user)
	case s == toSend && sn.backlog.await().Wait:
		return Sealed{Wait: true}
	}

	own := user == sn.env.self.User
	needsReader := !own || t.internal // a note to oneself has none on a user's only device
	if s == toSend && needsReader && len(sn.readers(user, t)) == 0 {
		asPlaceholder := t.onlyIDs && !own // a report, for which the user's next device asks
		if sealed := sn.noReader(user, !t.internal); sealed.Wait || !asPlaceholder {
			return sealed
		}
	}
	if l := sn.directory.lookup(user); l.rechecked {
		l.rechecked = len(sn.directory.peer(user).approved()) == 0
	}

	wait := false
	for _, party := range t.To.parties(sn.env.self) {
		if s >= toConnect && !sn.sessions.connected(party, sn.readers(party, t), t.signal) {
			wait = true
		}
	}
	return Sealed{Wait: wait, Encrypted: !wait, quarantined: sn.directory.lookup(user).quarantined}
}

func keyChanged(user string) Sealed {
	return refused(ReasonKeyChanged, "the safety number with "+user+" has changed since you verified it: verify or accept the new one")
}

// refusal keeps the server's code and reason where a plain send would have got the same.
func (f *failure) refusal(what string) Sealed {
	sealed := refused(ReasonFailed, "nothing was sent, because "+what+": "+f.Detail)
	if f.Code == "invalid_argument" || f.Code == "permission_denied" {
		sealed.Refusal.Code, sealed.Refusal.Reason = f.Code, cmp.Or(f.Reason, ReasonFailed)
	}
	return sealed
}

// noReader refuses a message that no device of a user could read, once a new lookup has confirmed that.
// If patient, it gives a device that has just appeared the time to publish its keys.
func (sn *sender) noReader(user string, patient bool) Sealed {
	l := sn.directory.lookup(user)
	if l.rechecked = !l.rechecked; l.rechecked {
		sn.directory.invalidate(user)
		sn.directory.fresh(user, forever)
		return Sealed{Wait: true}
	}
	if len(sn.directory.peer(user).Devices) == 0 {
		return refused(ReasonNoReader, user+" is not logged in on any device, so the message cannot be encrypted: send it again later")
	}
	if patient && sn.env.within(l.changedAt, setupTime) {
		return sn.env.waitUntil(sn.env.now().Add(setupRecheck))
	}
	if sn.directory.peer(user).isKeyless() {
		return refused(ReasonNoReader, "the devices of "+user+" cannot read encrypted messages: that user must log in with an app that encrypts")
	}
	return refused(ReasonNoReader, user+" has no approved device that could read the message: send it again later")
}

// parties returns the users whose devices a direct message must name.
func (c Conversation) parties(self Address) []string {
	return slices.Compact([]string{c.User, self.User})
}

// readers returns the devices of one party that get ciphertext.
func (sn *sender) readers(user string, t target) []deviceRecord {
	return slices.DeleteFunc(sn.directory.peer(user).approved(), func(d deviceRecord) bool { return !t.addresses(user, d.ID) })
}
