package e2ee

import (
	"bytes"
	"cmp"
	"maps"
	"math"
	"slices"
	"time"
)

const (
	forever = time.Duration(math.MaxInt64)
	// A new key or certificate causes no devices_mismatch, so a user who lacks one is looked up
	// again after this time.
	keylessRecheck = 10 * time.Second
	// Plaintext relies for this long on the answer that a user has never had keys, and a draft on the
	// answer that its group is plain.
	plainRecheck = 2 * time.Second
	// A refused request is repeated for the next message after this time.
	failureRecheck = 2 * time.Second
	// A device that has just been linked publishes its keys within this time.
	setupTime      = 2 * time.Second
	usersPerLookup = 100
)

// peerRecord is what the machine knows about a user, who may be its own.
type peerRecord struct {
	// Key is the pinned account key. The conversation with a user who has one is encrypted for good.
	Key []byte
	// HadKeys means that the server has once said so. That conversation is encrypted for good too.
	HadKeys bool `json:",omitempty"`
	// Since is the tick at which Key was pinned. A first key counts from when a device with keys was
	// first listed, because a device publishes its certificate a moment after those.
	Since uint64
	// Verified means that the safety number was compared. Changed means that it has changed since.
	Verified, Changed bool
	Devices           []deviceRecord // without this one
	// Earlier has the messages from before Key, unless that is the first.
	Earlier *written `json:",omitempty"`
	// Authors are the identities of the devices that could change all of them before the reset.
	Authors [][]byte `json:",omitempty"`
}

type deviceRecord struct {
	ID          uint32
	Identity    []byte // nil without keys of our suite
	Certificate []byte
	Signer      []byte // the account key that signed Certificate, if it is valid
	Confirms    bool   `json:",omitempty"` // it has at least reportingVersion
	Reported    bool   `json:",omitempty"` // an UnapprovedDevice has named it
}

// isSigned reports whether any account key has signed the device.
func (d deviceRecord) isSigned() bool { return d.Signer != nil }

// approved returns the devices that the pinned account key signed.
func (p peerRecord) approved() []deviceRecord {
	return slices.DeleteFunc(slices.Clone(p.Devices), func(d deviceRecord) bool { return !p.trusts(d) })
}

func (p peerRecord) hasUnapproved() bool {
	return slices.ContainsFunc(p.Devices, func(d deviceRecord) bool { return !p.trusts(d) })
}

func (p peerRecord) hasIdentity() bool {
	return slices.ContainsFunc(p.Devices, func(d deviceRecord) bool { return d.Identity != nil })
}

// isKeyless reports whether the user has no approved device, and is logged in on one without keys.
func (p peerRecord) isKeyless() bool {
	return len(p.approved()) == 0 && slices.ContainsFunc(p.Devices, func(d deviceRecord) bool { return d.Identity == nil })
}

func numbers(devices []deviceRecord) []uint32 {
	ids := []uint32{}
	for _, d := range devices {
		ids = append(ids, d.ID)
	}
	return ids
}

func (p peerRecord) device(id uint32) (deviceRecord, bool) {
	i := slices.IndexFunc(p.Devices, func(d deviceRecord) bool { return d.ID == id })
	if i < 0 {
		return deviceRecord{}, false
	}
	return p.Devices[i], true
}

// directory looks up each user's devices, and pins the user's account key.
type directory struct {
	env      *env
	account  *ownAccount
	admins   *admins
	backlog  *backlog
	resender *resender
	inbox    *inbox
	ready    *readyQueue

	lookups   map[string]*lookup
	lookingUp bool      // a lookup is wanted
	revision  uint64    // grows when any user's devices may have changed
	keylessAt time.Time // when to report this user's devices that still have no keys
}

func (dr *directory) peer(user string) (p peerRecord) {
	dr.env.store.get(prefixPeer+user, &p)
	return p
}

func (dr *directory) savePeer(user string, p peerRecord) {
	if key := prefixPeer + user; !bytes.Equal(dr.env.store.records[key], toJSON(p)) {
		old := dr.peer(user)
		if !bytes.Equal(toJSON(old.pin()), toJSON(p.pin())) {
			dr.env.secrets++
		}
		if old.Key == nil && p.Key != nil {
			dr.answerFormerStranger(user)
		}
		dr.env.store.put(key, p)
		dr.revision++
	}
}

// answerFormerStranger plans the requests that a user did not get as a stranger.
func (dr *directory) answerFormerStranger(user string) {
	dr.inbox.requestAgain(func(e *entry) bool {
		unanswered := e.In.From.User == user && e.In.Kind == KindControl && e.Requests == 0
		return unanswered && dr.account.Seed != nil
	}, dr.env.now())
}

// lookup tracks how current a cached answer of the server is.
type lookup struct {
	stale, asked uint64    // ticks: when it was invalidated; when the last answered request was made
	askedAt      time.Time // of a user only
	answeredAt   time.Time
	failure      *failure // of that request
	wanted, busy bool
	quarantined  bool      // the last request about this user or group is postponed
	signalled    uint64    // the tick at which a signal began to wait for this lookup
	writtenTo    bool      // a message has depended on whether the user has keys
	changedAt    time.Time // when an answer last had other devices than the one before
	rechecked    bool      // a message found no reader, and asked for this lookup
}

func (dr *directory) lookup(user string) *lookup {
	if dr.lookups[user] == nil {
		dr.lookups[user] = &lookup{}
	}
	return dr.lookups[user]
}

// invalidate notes that a user's devices may have changed.
func (dr *directory) invalidate(user string) {
	dr.lookup(user).stale = dr.env.tick()
	dr.revision++
}

// devicesChanged is invalidate for a sign of a new device, which may be owed a report.
func (dr *directory) devicesChanged(user string) {
	if dr.invalidate(user); slices.ContainsFunc(dr.inbox.waiting, askedOf(user)) {
		dr.fresh(user, forever)
	}
}

// current reports whether an answer is recent enough, and otherwise notes that one is wanted.
func (dr *directory) current(l *lookup, maxAge time.Duration) bool {
	if l.failure != nil && dr.account.hasDirectory() {
		maxAge = min(maxAge, failureRecheck)
	}
	if l.asked > l.stale && dr.env.within(l.answeredAt, maxAge) {
		return true
	}
	l.wanted = !l.busy
	return false
}

// fresh reports whether the user's devices were looked up recently enough. If not, it looks them up.
func (dr *directory) fresh(user string, maxAge time.Duration) bool {
	if dr.current(dr.lookup(user), maxAge) {
		return true
	}
	dr.lookingUp = true
	return false
}

// freshForSending is fresh for a message with per-device payloads, whose device list the server checks.
func (dr *directory) freshForSending(user string) bool {
	p := dr.peer(user)
	if p.Key == nil || p.hasUnapproved() {
		return dr.fresh(user, keylessRecheck)
	}
	return dr.fresh(user, forever)
}

// freshForPlaintext is fresh for a user whose lack of keys would mean plaintext. That user may have been
// signing up at the last lookup, so the first message asks again.
func (dr *directory) freshForPlaintext(user string, s stage) bool {
	if l := dr.lookup(user); s == toSend && !l.writtenTo {
		l.writtenTo, l.stale = true, dr.env.tick()
	}
	return dr.fresh(user, plainRecheck)
}

// listedDevice is a device in an answer of the directory.
type listedDevice struct {
	Address
	Suite                 string
	Identity, Certificate []byte
	RegistrationID        uint32
	Prekeys               []prekey
}

func (dr *directory) startLookups() {
	if !dr.lookingUp {
		return
	}
	dr.lookingUp = false
	wanted := slices.DeleteFunc(slices.Sorted(maps.Keys(dr.lookups)), func(user string) bool { return !dr.lookups[user].wanted })
	for users := range slices.Chunk(wanted, usersPerLookup) {
		dr.lookUp(users)
	}
}

func (dr *directory) lookUp(users []string) {
	for _, user := range users {
		dr.lookups[user].wanted, dr.lookups[user].busy = false, true
	}
	asked, askedAt := dr.env.tick(), dr.env.now()
	var answer struct {
		Devices             []listedDevice
		OnceHadKeys, Hidden []string
	}
	dr.env.try("POST", "/v1/identities", map[string]any{"users": users}, &answer, func(f *failure) {
		blamesOne := f != nil && (f.Code == "invalid_argument" || f.Code == "rate_limited" || f.quarantined())
		if blamesOne && len(users) > 1 { // one bad id or stranger must not fail the others
			dr.lookUp(users[:len(users)/2])
			dr.lookUp(users[len(users)/2:])
			return
		}
		if f.quarantined() {
			dr.lookups[users[0]].quarantined = true
			dr.env.postpone(func() { dr.lookUp(users) })
			return
		}

		byUser := map[string][]listedDevice{}
		for _, d := range answer.Devices {
			byUser[d.User] = append(byUser[d.User], d)
		}
		for _, user := range users {
			l := dr.lookups[user]
			l.busy, l.asked, l.answeredAt, l.failure = false, asked, dr.env.now(), f
			l.askedAt, l.quarantined = askedAt, false
			if slices.Contains(answer.Hidden, user) { // as if it had been asked for alone
				l.failure = &failure{Code: "permission_denied", Reason: reasonHidden, Detail: "users of this server cannot look people up"}
			}
			if l.failure == nil { // a failure leaves what is pinned as it is
				dr.updatePeer(user, byUser[user], slices.Contains(answer.OnceHadKeys, user))
			}
		}
		dr.fresh(dr.env.self.User, forever) // in case it was invalidated meanwhile
		dr.inbox.retry(func(e *entry) bool { return e.checking })
	})
}

// updatePeer takes the directory's list of a user's devices, and decides which account key to trust.
func (dr *directory) updatePeer(user string, listed []listedDevice, hadKeys bool) {
	old := dr.peer(user)
	p := old
	p.Devices = nil
	var self listedDevice
	slices.SortFunc(listed, func(a, b listedDevice) int { return cmp.Compare(a.Device, b.Device) })
	for _, l := range slices.CompactFunc(listed, func(a, b listedDevice) bool { return a.Device == b.Device }) {
		if l.Address == dr.env.self {
			self = l
			continue
		}
		known, _ := old.device(l.Device)
		d := checkDevice(l, known)
		d.Confirms = l.RegistrationID >= reportingVersion
		p.Devices = append(p.Devices, d)
	}

	if key := dr.keyToPin(user, p); key != nil {
		dr.pinKey(user, &p, key)
		p.Verified, p.Changed = false, p.Verified || p.Changed
		dr.backlog.notePin()
	}
	if p.Key == nil && p.Since == 0 && p.hasIdentity() {
		p.Since = dr.env.tick()
	}
	p.HadKeys = old.HadKeys || hadKeys || p.hasIdentity()
	dr.reportUnapproved(user, old, p)
	dr.savePeer(user, p)

	if !slices.Equal(numbers(old.Devices), numbers(p.Devices)) {
		dr.lookups[user].changedAt = dr.env.now()
		dr.resender.reviewDoubts(user)
	}
	// A report that was made while the sender had other devices, or none, must reach the new ones.
	if old.Key != nil && p.gainedApproved(old) {
		dr.inbox.requestAgain(askedOf(user), dr.env.now())
	}
	if user == dr.env.self.User {
		dr.account.checkOwnListing(self, dr.lookups[user].asked)
	}
	if dr.holdsKeyOf(user) && p.lostSigned(old) {
		dr.account.announceToGroups() // so that their senders replace the keys that the device had
	}
}

// gainedApproved reports whether the pinned key has signed a device that it had not signed in old.
func (p peerRecord) gainedApproved(old peerRecord) bool {
	return slices.ContainsFunc(p.approved(), func(d deviceRecord) bool {
		known, _ := old.device(d.ID)
		return !p.trusts(known)
	})
}

// lostSigned reports whether a signed device of old has been unlinked.
func (p peerRecord) lostSigned(old peerRecord) bool {
	return slices.ContainsFunc(old.Devices, func(d deviceRecord) bool {
		_, stays := p.device(d.ID)
		return d.isSigned() && !stays
	})
}

// reportUnapproved tells the application once of each device in p that the account key has not signed.
// It tells again when one of this user's own devices gets keys, because that can then be approved.
func (dr *directory) reportUnapproved(user string, old, p peerRecord) {
	own, timing := user == dr.env.self.User, !dr.keylessAt.IsZero()
	for i, d := range p.Devices {
		known, _ := old.device(d.ID)
		// A contact's device is not reported again for getting its keys.
		unchanged := bytes.Equal(known.Identity, d.Identity) || !own && known.Identity == nil
		// A known device without a running timer is reported at once: an earlier run may have ended too soon.
		settingUp := d.Identity == nil && (known.ID == 0 || timing)

		p.Devices[i].Reported = false
		switch {
		case p.Key == nil || p.trusts(d):
		case known.Reported && unchanged:
			p.Devices[i].Reported = true
		case own && settingUp:
			dr.keylessAt = earlier(dr.keylessAt, dr.env.now().Add(setupTime))
		default:
			p.Devices[i].Reported = true
			dr.ready.notify(Notice{Type: UnapprovedDevice, User: user, Device: d.ID})
		}
	}
}

// reportKeylessSiblings reports this user's devices that have had the time to publish keys, and have none.
func (dr *directory) reportKeylessSiblings() {
	if dr.keylessAt.IsZero() || dr.env.now().Before(dr.keylessAt) {
		return
	}
	dr.keylessAt = time.Time{}
	p := dr.peer(dr.env.self.User)
	for i, d := range p.Devices {
		if d.Identity == nil && !d.Reported {
			p.Devices[i].Reported = true
			dr.ready.notify(Notice{Type: UnapprovedDevice, User: dr.env.self.User, Device: d.ID})
		}
	}
	dr.savePeer(dr.env.self.User, p)
}

// reasonHidden is the server's reason for not listing a user whom its rules hide.
const reasonHidden = "look_up"

func (f *failure) hidden() bool { return f != nil && f.Reason == reasonHidden }

// lookupFailed returns a refusal if the directory did not list the devices of one of the users.
func (dr *directory) lookupFailed(users ...string) (Sealed, bool) {
	for _, user := range users {
		if f := dr.lookup(user).failure; f != nil && dr.account.hasDirectory() {
			return f.refusal("the server does not list the devices of " + user), true
		}
	}
	return Sealed{}, false
}
