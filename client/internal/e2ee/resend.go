package e2ee

import (
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"
)

const (
	// Reports are remembered for this many pairs of a message and a user.
	reportsKept = 4096
	// A user who has a device without keys counts as unable to read if no other device confirms within this time.
	confirmTime = 5 * time.Second
)

// reportRecord is what a user's devices have said about one message.
type reportRecord struct {
	Devices []uint32 // those that cannot read it; not nil once the application has been told
	// Readable means that one device can, which is enough for the sender's tick.
	Readable bool
	Expires  time.Time
}

func reportKey(id, user string) string { return prefixReports + id + "/" + user }

// exclusion tells siblings that users cannot read a message that this device has sent.
type exclusion struct {
	ID      string       `json:"id"`
	To      Conversation `json:"to"`
	Users   []string     `json:"users"`
	Overdue bool         `json:"overdue,omitempty"`
}

func (m *Machine) notifyReadability(t NoticeType, id string, to Conversation, users ...string) {
	if parsed, err := uuid.Parse(id); err == nil && len(users) > 0 {
		m.notify(Notice{Type: t, ID: parsed.String(), Conversation: to, Users: users})
	}
}

// reported takes a recipient's report. Any of its devices can take a tick back, as the server could.
// Only an approved one can restore it.
func (m *Machine) reported(from Address, r report, approved bool) {
	to := Conversation{Group: r.Group}
	if r.Group == "" {
		to.User = from.User
	}
	for _, id := range r.Unreadable[:min(len(r.Unreadable), idsPerRequest)] {
		m.noteUnreadable(canonicalID(id), to, from)
	}
	for i, id := range slices.Concat(r.Readable, r.Confirmed) {
		if approved && i < idsPerRequest {
			m.noteReadable(canonicalID(id), to, from, i < len(r.Readable))
		}
	}
	m.trimReports()
}

// reportOn returns the record of a user's reports, unless the id cannot be that of a message to there.
func (m *Machine) reportOn(id string, to Conversation, user string) (r reportRecord, valid bool) {
	var sent struct{ To Conversation }
	if uuid.Validate(id) != nil || m.store.get(prefixSent+id, &sent) && sent.To != to {
		return r, false
	}
	m.store.get(reportKey(id, user), &r)
	r.Expires = m.now().Add(usedKeyRetention)
	return r, true
}

func (m *Machine) noteUnreadable(id string, to Conversation, by Address) {
	r, valid := m.reportOn(id, to, by.User)
	if !valid || slices.Contains(r.Devices, by.Device) || len(r.Devices) >= devicesPerClaim {
		return
	}
	if r.Devices == nil && !r.Readable {
		m.notifyReadability(CannotRead, id, to, by.User)
	}
	r.Devices = append(r.Devices, by.Device)
	m.store.put(reportKey(id, by.User), r)
}

func (m *Machine) noteReadable(id string, to Conversation, by Address, corrects bool) {
	r, valid := m.reportOn(id, to, by.User)
	if !valid {
		return
	}
	if (corrects || r.Devices != nil) && !r.Readable {
		m.notifyReadability(CanRead, id, to, by.User)
	}
	r.Devices, r.Readable = slices.DeleteFunc(r.Devices, func(d uint32) bool { return d == by.Device }), true
	m.store.put(reportKey(id, by.User), r)
	if sent := (sentRecord{}); m.store.get(prefixSent+id, &sent) && sent.Doubts[by.User] != nil {
		delete(sent.Doubts, by.User)
		m.saveSent(id, sent)
	}
}

// resolveDoubts reports the users who have devices, but none left that a message was encrypted for.
// Those devices may have no keys, and then say nothing themselves. If the confirmations are overdue,
// it also reports the users who have a device that cannot report, such as one without keys, beside those that would have confirmed.
func (m *Machine) resolveDoubts(id string, r sentRecord, overdue bool) {
	x := exclusion{ID: id, To: r.To, Overdue: overdue}
	for _, user := range slices.Sorted(maps.Keys(r.Doubts)) {
		devices := m.peer(user).Devices
		silent := slices.ContainsFunc(devices, func(d deviceRecord) bool { return !d.Confirms && !slices.Contains(r.Doubts[user], d.ID) })
		mayRead := func(d deviceRecord) bool {
			return slices.Contains(r.Doubts[user], d.ID) && (!overdue || !silent || !d.Confirms)
		}
		if len(devices) > 0 && !slices.ContainsFunc(devices, mayRead) {
			x.Users = append(x.Users, user)
		}
	}
	for _, user := range x.Users {
		delete(r.Doubts, user)
	}
	if r.Awaits = r.Awaits && !overdue && len(r.Doubts) > 0; x.Users != nil || overdue {
		m.saveSent(id, r)
	}
	if x.Users != nil {
		m.excluded(x)
		m.tellSiblings(control{Excluded: &x})
	}
}

// reportUnconfirmed handles the confirmations that are overdue and not in the backlog. It returns when the next one is.
func (m *Machine) reportUnconfirmed() (wake time.Time) {
	for i := 0; i < len(m.sent) && m.backlog.drained; i++ {
		ref := m.sent[i]
		if ref.due.IsZero() || m.now().Before(ref.due) {
			wake = earlier(wake, ref.due)
			continue
		}
		m.sent[i].due = time.Time{}
		if r := (sentRecord{}); m.store.get(prefixSent+ref.id, &r) && r.Awaits {
			m.resolveDoubts(ref.id, r, true)
		}
	}
	return wake
}

// reviewDoubts runs when a user's devices have changed.
func (m *Machine) reviewDoubts(user string) {
	for _, ref := range slices.Clone(m.sent) {
		if r := (sentRecord{}); ref.doubts && m.store.get(prefixSent+ref.id, &r) && r.Accepted && r.Doubts[user] != nil {
			m.resolveDoubts(ref.id, r, false)
		}
	}
}

func (m *Machine) excluded(x exclusion) {
	users := slices.DeleteFunc(slices.Clone(x.Users), func(user string) bool { return m.store.get(reportKey(x.ID, user), &reportRecord{}) })
	m.notifyReadability(CannotRead, x.ID, x.To, users...)
	if x.Overdue { // a confirmation may yet come
		for _, user := range users {
			m.store.put(reportKey(x.ID, user), reportRecord{Devices: []uint32{}, Expires: m.now().Add(usedKeyRetention)})
		}
		m.trimReports()
	}
}

func (m *Machine) trimReports() {
	if keys := m.store.keys(prefixReports); len(keys) > reportsKept {
		m.store.trim(keys, reportsKept*3/4)
	}
}

// requested answers the request of an approved device. A released client sends no report with it, and
// no confirmation afterwards. A blocked user gets only the messages of groups.
func (m *Machine) requested(from Address, ids []string, released, blocked bool) {
	if len(ids) == 0 {
		m.retireSignalSessions(from)
		m.requestAgain(askedOf(from.User), m.now())
	}
	for _, id := range ids[:min(len(ids), idsPerRequest)] {
		var r sentRecord
		if !m.store.get(prefixSent+id, &r) || blocked && r.To.Group == "" || r.Requests[from.String()] >= maxRequests {
			continue
		}
		entitled := m.entitled(from, r)
		resentInVain := r.Requests[from.String()] > 0 && !m.within(r.ResentAt, claimInterval)
		// No report names a CONTROL message, because its recipient cannot tell an edit from a key.
		unreported := released || r.Kind == KindControl
		if unreported && (!entitled || released && resentInVain) && !r.Internal && from.User != m.self.User && (r.To.Group != "" || r.To.User == from.User) {
			m.noteUnreadable(id, r.To, from)
		}
		if entitled {
			m.resend(id, r, from)
		}
	}
}

func (m *Machine) resend(id string, r sentRecord, to Address) {
	if r.Requests == nil {
		r.Requests = map[string]int{}
	}
	r.Requests[to.String()]++
	r.ResentAt = m.now()
	m.saveSent(id, r)
	if r.To.Group != "" {
		m.shareAgain(r.To.Group, to)
	}
	m.sendInternal(sentRecord{To: Conversation{User: to.User}, Devices: []uint32{to.Device}, Resends: id, Repair: true})
}

// entitled reports whether a message was meant for the device's user, under the account key that the
// user has now. Otherwise whoever resets an account could ask for its past messages.
func (m *Machine) entitled(a Address, r sentRecord) bool {
	meant, p := max(r.SealedAt, r.Granted[a.User]), m.peer(a.User)
	if r.Repair || m.now().After(r.Expires) || p.Since >= meant || p.Changed {
		return false
	}
	if r.To.Group != "" {
		since, member := m.members(r.To.Group)[a.User]
		return member && since < meant
	}
	return slices.Contains(m.parties(r.To), a.User) && r.target().addresses(a.User, a.Device)
}

// SendAgain sends a message to those approved devices of a user that have reported it, whatever
// account key the user has now. Its result is Wait, a Refusal or Encrypted.
func (m *Machine) SendAgain(id, user string) Sealed {
	id = canonicalID(id)
	var r sentRecord
	if !m.store.get(prefixSent+id, &r) || r.Internal || m.now().After(r.Expires) {
		return refused(ReasonCannotResend, "this device does not keep the message: send it as a new one")
	}
	if r.To.Group != "" {
		if sealed := m.Lookup(r.To); !sealed.Encrypted {
			return sealed
		}
	}
	if _, member := m.members(r.To.Group)[user]; !member && user != r.To.User {
		return refused(ReasonCannotResend, user+" is not in the conversation of this message")
	}
	if !m.fresh(user, failureRecheck) {
		return Sealed{Wait: true}
	}
	p := m.peer(user)
	if p.Changed {
		return keyChanged(user)
	}
	var reports reportRecord
	m.store.get(reportKey(id, user), &reports)
	waiting := slices.DeleteFunc(slices.Clone(p.Devices), func(d deviceRecord) bool { return !slices.Contains(reports.Devices, d.ID) })
	if len(waiting) == 0 {
		return refused(ReasonCannotResend, "no device of "+user+" waits for the message: send it as a new one")
	}
	if waiting = slices.DeleteFunc(waiting, func(d deviceRecord) bool { return !p.trusts(d) }); len(waiting) == 0 {
		return refused(ReasonNoReader, user+" has no approved device that waits for the message: send it again later")
	}
	for _, ref := range slices.Clone(m.sent) {
		var other sentRecord
		if ref.id != id && !m.store.get(reportKey(ref.id, user), &reportRecord{}) || !m.store.get(prefixSent+ref.id, &other) {
			continue
		}
		// A message goes with its edits and its deletion, and with what applies to the whole conversation, such as a timer.
		if ref.id == id || other.To == r.To && other.Kind == KindControl && (other.ReplyTo == "" || canonicalID(other.ReplyTo) == id) {
			m.grant(ref.id, other, user, waiting)
		}
	}
	return Sealed{Encrypted: true}
}

func (m *Machine) grant(id string, r sentRecord, user string, devices []deviceRecord) {
	if r.Granted == nil {
		r.Granted = map[string]uint64{}
	}
	r.Granted[user] = m.tick()
	for _, d := range devices {
		m.resend(id, r, Address{user, d.ID})
	}
}
