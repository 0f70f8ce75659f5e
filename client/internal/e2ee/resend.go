package e2ee

import (
	"maps"
	"slices"
	"strings"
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
	ID    string       `json:"id"`
	To    Conversation `json:"to"`
	Users []string     `json:"users"`
	// Correctable means that a confirmation may yet come, so the warning needs a reportRecord.
	// One for every message to a bot would displace the others.
	Correctable bool `json:"overdue,omitempty"`
}

// resender stores the recipients' reports, and sends messages again to the devices that may have them.
type resender struct {
	env       *env
	directory *directory
	sessions  *sessions
	groups    *groups
	siblings  *siblings
	backlog   *backlog
	sent      *sentLog
	inbox     *inbox
	ready     *readyQueue
}

func (rs *resender) notifyReadability(t NoticeType, id string, to Conversation, users ...string) {
	id, to = rs.originalOf(id, to)
	if parsed, err := uuid.Parse(id); err == nil && len(users) > 0 {
		rs.ready.notify(Notice{Type: t, ID: parsed.String(), Conversation: to, Users: users})
	}
}

// reported takes a recipient's report. Any of its devices can take a tick back, as the server could.
// Only an approved one can restore it.
func (rs *resender) reported(from Address, r report, approved bool) {
	to := Conversation{Group: r.Group}
	if r.Group == "" {
		to.User = from.User
	}
	unreadable := slices.Concat(r.Unreadable, r.Changes)
	for _, id := range unreadable[:min(len(unreadable), idsPerRequest)] {
		rs.noteUnreadable(canonicalID(id), to, from)
	}
	for i, id := range slices.Concat(r.Readable, r.Confirmed) {
		if approved && i < idsPerRequest {
			rs.noteReadable(canonicalID(id), to, from, i < len(r.Readable))
		}
	}
	rs.trimReports()
}

// reportOn returns the record of a user's reports, unless the id cannot be that of a message to there.
func (rs *resender) reportOn(id string, to Conversation, user string) (r reportRecord, valid bool) {
	var sent struct{ To Conversation }
	if uuid.Validate(id) != nil || rs.env.store.get(prefixSent+id, &sent) && sent.To != to {
		return r, false
	}
	rs.env.store.get(reportKey(id, user), &r)
	r.Expires = rs.env.now().Add(usedKeyRetention)
	return r, true
}

func (rs *resender) noteUnreadable(id string, to Conversation, by Address) {
	r, valid := rs.reportOn(id, to, by.User)
	if !valid || slices.Contains(r.Devices, by.Device) || len(r.Devices) >= devicesPerClaim {
		return
	}
	if len(r.Devices) == 0 && !r.Readable { // also after an exclusion, because SendAgain needs a report
		rs.notifyReadability(CannotRead, id, to, by.User)
	}
	r.Devices = append(r.Devices, by.Device)
	rs.env.store.put(reportKey(id, by.User), r)
}

func (rs *resender) noteReadable(id string, to Conversation, by Address, corrects bool) {
	r, valid := rs.reportOn(id, to, by.User)
	if !valid {
		return
	}
	if (corrects || r.Devices != nil) && !r.Readable {
		rs.notifyReadability(CanRead, id, to, by.User)
	}
	r.Devices, r.Readable = slices.DeleteFunc(r.Devices, func(d uint32) bool { return d == by.Device }), true
	rs.env.store.put(reportKey(id, by.User), r)
	if sent := (sentRecord{}); rs.env.store.get(prefixSent+id, &sent) && sent.Doubts[by.User] != nil {
		delete(sent.Doubts, by.User)
		rs.sent.save(id, sent)
	}
}

// resolveDoubts reports the users who have devices, but none left that a message was encrypted for.
// Those devices may have no keys, and then say nothing themselves.
func (rs *resender) resolveDoubts(id string, r sentRecord, overdue bool) {
	x := exclusion{ID: id, To: r.To, Correctable: overdue}
	for _, user := range slices.Sorted(maps.Keys(r.Doubts)) {
		devices := rs.directory.peer(user).Devices
		if len(devices) > 0 && !mayBeRead(devices, r.Doubts[user], overdue) {
			x.Users = append(x.Users, user)
			x.Correctable = x.Correctable || mayBeConfirmed(devices, r.Doubts[user])
		}
	}
	for _, user := range x.Users {
		delete(r.Doubts, user)
	}
	r.Awaits = r.Awaits && !overdue && len(r.Doubts) > 0
	if x.Users != nil || overdue {
		rs.sent.save(id, r)
	}
	if x.Users != nil {
		rs.exclude(x)
	}
}

// exclude warns on all of this user's devices.
func (rs *resender) exclude(x exclusion) {
	rs.excluded(x)
	rs.siblings.tell(control{Excluded: &x})
}

// mayBeConfirmed reports whether the confirmation of a device that is gone may still be in the mailbox.
// holders are those of the last encryption, and the server may have accepted an earlier one.
func mayBeConfirmed(devices []deviceRecord, holders []uint32) bool {
	return len(holders) > 0 || slices.ContainsFunc(devices, func(d deviceRecord) bool { return d.Confirms })
}

// reportUnconfirmed handles the confirmations that are overdue and not in the backlog. It returns when the next one is.
func (rs *resender) reportUnconfirmed() (wake time.Time) {
	for i := 0; i < len(rs.sent.refs) && rs.backlog.drained; i++ {
		ref := rs.sent.refs[i]
		if ref.due.IsZero() || rs.env.now().Before(ref.due) {
			wake = earlier(wake, ref.due)
			continue
		}
		rs.sent.refs[i].due = time.Time{}
		if r := (sentRecord{}); rs.env.store.get(prefixSent+ref.id, &r) && r.Awaits {
			rs.resolveDoubts(ref.id, r, true)
		}
	}
	return wake
}

// reviewDoubts runs when a user's devices have changed.
func (rs *resender) reviewDoubts(user string) {
	for _, ref := range slices.Clone(rs.sent.refs) {
		var r sentRecord
		if !ref.doubts || !rs.env.store.get(prefixSent+ref.id, &r) {
			continue
		}
		if r.Accepted && r.Doubts[user] != nil {
			rs.resolveDoubts(ref.id, r, false)
		}
	}
}

func (rs *resender) excluded(x exclusion) {
	users := slices.DeleteFunc(slices.Clone(x.Users), func(user string) bool { return rs.env.store.get(reportKey(x.ID, user), &reportRecord{}) })
	rs.notifyReadability(CannotRead, x.ID, x.To, users...)
	if x.Correctable {
		for _, user := range users {
			rs.env.store.put(reportKey(x.ID, user), reportRecord{Devices: []uint32{}, Expires: rs.env.now().Add(usedKeyRetention)})
		}
		rs.trimReports()
	}
}

func (rs *resender) trimReports() {
	if keys := rs.env.store.keys(prefixReports); len(keys) > reportsKept {
		rs.env.store.trim(keys, reportsKept*3/4)
	}
}

// requested answers the request of an approved device.
func (rs *resender) requested(from Address, ids []string, blocked bool) {
	if len(ids) == 0 {
		rs.sessions.retireSignalSessions(from)
		rs.inbox.requestAgain(askedOf(from.User), rs.env.now())
	}
	for _, id := range ids[:min(len(ids), idsPerRequest)] {
		var r sentRecord
		if !rs.env.store.get(prefixSent+id, &r) || !r.takesRequest(from, blocked) {
			continue
		}
		if rs.entitled(from, r) {
			rs.resend(id, r, from)
		}
	}
	if from.User == rs.env.self.User {
		rs.repeatReports(from.Device, ids[:min(len(ids), idsPerRequest)])
	}
}

// repeatReports tells a sibling who cannot read the messages that it asks for. It could not read those reports either.
func (rs *resender) repeatReports(sibling uint32, ids []string) {
	users := map[string][]string{}
	for _, key := range rs.env.store.keys(prefixReports) {
		id, user, _ := strings.Cut(key[len(prefixReports):], "/")
		if r := (reportRecord{}); slices.Contains(ids, id) && rs.env.store.get(key, &r) && !r.Readable {
			users[id] = append(users[id], user)
		}
	}
	for _, id := range ids {
		if r := (sentRecord{}); users[id] != nil && rs.env.store.get(prefixSent+id, &r) {
			rs.sent.sendControl(rs.env.self.User, []uint32{sibling}, control{Excluded: &exclusion{ID: id, To: r.To, Users: users[id], Correctable: true}})
		}
	}
}

func (rs *resender) resend(id string, r sentRecord, to Address) {
	if r.Requests == nil {
		r.Requests = map[string]int{}
	}
	r.Requests[to.String()]++
	rs.sent.save(id, r)
	if r.To.Group != "" {
		rs.groups.shareAgain(r.To.Group, to)
	}
	rs.sent.sendInternal(sentRecord{To: Conversation{User: to.User}, Devices: []uint32{to.Device}, Resends: id, Repair: true})
}

// SendAgain sends a message to those approved devices of a user that have reported it, whatever
// account key the user has now. Its result is Wait, a Refusal or Encrypted.
func (m *Machine) SendAgain(id, user string) Sealed {
	id = canonicalID(id)
	var r sentRecord
	if !m.env.store.get(prefixSent+id, &r) || r.Internal || m.env.now().After(r.Expires) {
		return refused(ReasonCannotResend, "this device does not keep the message: send it as a new one")
	}
	if r.To.Group != "" {
		if sealed := m.Lookup(r.To); !sealed.Encrypted {
			return sealed
		}
	}
	if _, member := m.groups.members(r.To.Group)[user]; !member && user != r.To.User {
		return refused(ReasonCannotResend, user+" is not in the conversation of this message")
	}
	if !m.directory.fresh(user, failureRecheck) {
		return Sealed{Wait: true}
	}
	p := m.directory.peer(user)
	if p.Changed {
		return keyChanged(user)
	}
	var reports reportRecord
	m.env.store.get(reportKey(id, user), &reports)
	waiting := slices.DeleteFunc(slices.Clone(p.Devices), func(d deviceRecord) bool { return !slices.Contains(reports.Devices, d.ID) })
	if len(waiting) == 0 {
		return refused(ReasonCannotResend, "no device of "+user+" waits for the message: send it as a new one")
	}
	if waiting = slices.DeleteFunc(waiting, func(d deviceRecord) bool { return !p.trusts(d) }); len(waiting) == 0 {
		return refused(ReasonNoReader, user+" has no approved device that waits for the message: send it again later")
	}
	for _, ref := range slices.Clone(m.sent.refs) {
		var other sentRecord
		wanted := ref.id == id || m.env.store.get(reportKey(ref.id, user), &reportRecord{})
		if !wanted || !m.env.store.get(prefixSent+ref.id, &other) {
			continue
		}
		if ref.id == id || other.goesWith(id, r.To) {
			m.resender.grant(ref.id, other, user, waiting)
		}
	}
	return Sealed{Encrypted: true}
}

func (rs *resender) grant(id string, r sentRecord, user string, devices []deviceRecord) {
	if r.Granted == nil {
		r.Granted = map[string]uint64{}
	}
	r.Granted[user] = rs.env.tick()
	for _, d := range devices {
		rs.resend(id, r, Address{user, d.ID})
	}
}
