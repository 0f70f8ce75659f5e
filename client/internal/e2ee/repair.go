package e2ee

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"
)

// This file has the recipient's side of a repair, and resend.go the sender's.

const (
	// A sender key may arrive after the message that uses it.
	senderKeyGrace = time.Second
	// The entries of a backlog that fail within this time share a request.
	requestDelay = 50 * time.Millisecond
	// The second request comes after claimInterval, so that it can start another session.
	requestInterval = 15 * time.Second
	// A device asks for a message twice. It asks again when a request or its answer is known to be lost.
	plannedRequests = 2
	maxRequests     = 8
	idsPerRequest   = 200
	keysPerForward  = 32
)

// origin is the device that sent messages, and their group if they have one.
type origin struct {
	From  Address `json:"from"`
	Group string  `json:"group,omitempty"`
}

func originOf(in Incoming) origin { return origin{in.From, in.Conversation.Group} }

// report tells all devices of a sender which of their user's messages this user cannot read, or can.
type report struct {
	Group      string   `json:"group,omitempty"`
	Unreadable []string `json:"unreadable,omitempty"`
	Readable   []string `json:"readable,omitempty"`
	// Changes are unreadable too, and are CONTROL messages.
	Changes []string `json:"changes,omitempty"`
	// Confirmed are readable too, and correct no report. See sentRecord.Doubts.
	Confirmed []string `json:"confirmed,omitempty"`
}

func (r *report) addUnreadable(id string, kind int32) {
	if kind == KindControl {
		r.Changes = append(r.Changes, id)
	} else {
		r.Unreadable = append(r.Unreadable, id)
	}
}

// help asks siblings about messages that this device cannot read, and for their sender keys.
type help struct {
	origin
	IDs  []string `json:"ids,omitempty"`
	Keys [][]byte `json:"keys,omitempty"`
}

// repairer asks for the inbox's entries that cannot be decrypted, and confirms those that can.
type repairer struct {
	env        *env
	account    *ownAccount
	directory  *directory
	senderKeys *senderKeys
	siblings   *siblings
	sent       *sentLog
	inbox      *inbox

	resyncedAt    map[Address]time.Time
	confirmations map[origin][]confirmation // for the next Flush
}

// failed handles an entry that cannot be decrypted now. If repair is false, it must not be asked for.
func (rp *repairer) failed(e *entry, err error, repair bool) {
	in, approved := e.In, rp.account.Seed != nil
	control, direct := in.Kind == KindControl, in.Conversation.Group == ""
	withheld := errors.Is(err, errWithheld)
	siblingsControl := control && direct && in.From.User == rp.env.self.User
	if siblingsControl && !approved && !withheld { // it may have been the approval
		rp.account.askForAccountKey()
	}
	if withheld && !repair && !approved {
		rp.checkApproval(in.From)
	}

	switch {
	case rp.inbox.read.has(in): // a replay
		e.finish(nil)
	case in.From.Device == 0 || !repair && !control:
		e.finish(unreadable(e))
	case !repair && direct && (!withheld || rp.mayAnswer(in.From)):
		e.finish(nil)
		rp.resync(in.From)
	default:
		rp.awaitRepair(e, withheld)
	}
}

// checkApproval runs when this device is not approved, and so cannot read the repair that another device has sent.
// That device may ask for the reports that it has missed before its own approval. A lookup that shows the approval repeats them.
func (rp *repairer) checkApproval(from Address) {
	p := rp.directory.peer(from.User)
	if d, _ := p.device(from.Device); from.User != rp.env.self.User && !p.trusts(d) {
		rp.directory.devicesChanged(from.User)
	}
}

// awaitRepair decides how long an entry holds up its conversation, and when to ask for it.
func (rp *repairer) awaitRepair(e *entry, withheld bool) {
	approved, direct := rp.account.Seed != nil, e.In.Conversation.Group == ""
	delay := requestDelay
	switch {
	case !approved:
		e.hold = 0
	case !direct:
		e.hold, delay = shortHoldTime, senderKeyGrace
	case withheld:
		e.hold = shortHoldTime
	default:
		e.hold = holdTime
	}

	// A device that is not approved gets no repair. It only reports, once.
	if e.requestAt.IsZero() && e.Requests < plannedRequests && (approved || e.owesReport(rp.env.self)) {
		e.requestAt = rp.env.now().Add(delay)
	}
}

// resync answers a repair or a signal that could not be decrypted. It asks for the device's messages
// again, or else sends an empty request. Either starts a new session, and tells the device to do the same.
func (rp *repairer) resync(a Address) {
	if !rp.mayAnswer(a) {
		return
	}
	recent := rp.env.within(rp.resyncedAt[a], claimInterval)
	at := rp.env.now()
	if recent {
		at = rp.resyncedAt[a].Add(claimInterval)
	} else {
		rp.resyncedAt[a] = at
	}
	rp.inbox.requestAgain(askedOf(a.User), at)
	if !recent {
		rp.request(a, control{Request: &[]string{}})
	}
}

// SendReports queues the first request for every entry that is still waiting to make it. An SDK calls
// it before it closes, because the entries have been acked.
func (m *Machine) SendReports() { m.repairer.sendReports() }

func (rp *repairer) sendReports() {
	for _, e := range rp.inbox.waiting {
		if e.Requests == 0 && !e.requestAt.IsZero() {
			e.requestAt = rp.env.now()
		}
	}
	rp.requestResends()
}

// requestResends asks senders and siblings for the messages that are due.
func (rp *repairer) requestResends() {
	approved := rp.account.Seed != nil
	var origins []origin
	due := map[origin][]*entry{}
	if !slices.ContainsFunc(rp.inbox.waiting, func(e *entry) bool { return !e.requestAt.IsZero() && !rp.env.now().Before(e.requestAt) }) {
		return
	}
	for _, e := range rp.inbox.waiting {
		if e.requestAt.IsZero() || rp.env.now().Add(requestDelay).Before(e.requestAt) {
			continue
		}
		e.requestAt, e.changed = time.Time{}, true
		if !rp.mayRequest(e.In) {
			continue
		}
		if _, repair, _ := parseEnvelope(e.In.Payload); !repair && bytes.HasPrefix(e.In.Payload, []byte(magic)) {
			rp.giveUpRepair(e)
			continue
		}
		if approved {
			if e.Requests++; e.Requests < plannedRequests {
				e.requestAt = rp.env.now().Add(requestInterval)
			}
		}
		o := originOf(e.In)
		if due[o] == nil {
			origins = append(origins, o)
		}
		due[o] = append(due[o], e)
	}
	for _, o := range origins {
		for entries := range slices.Chunk(due[o], idsPerRequest) {
			rp.requestEntries(o, entries)
		}
	}
}

// giveUpRepair handles a due entry that must not be asked for. One in a group goes on waiting for its key.
func (rp *repairer) giveUpRepair(e *entry) {
	if e.Requests = maxRequests; e.In.Conversation.Group == "" {
		e.finish(nil)
		rp.resync(e.In.From)
	}
}

func (rp *repairer) requestEntries(o origin, entries []*entry) {
	ids, h, r := []string{}, help{origin: o}, report{Group: o.Group}
	for _, e := range entries {
		id := canonicalID(e.In.ID)
		ids = append(ids, id)
		if isReportable(e.In, rp.env.self) {
			h.IDs, e.Reported = append(h.IDs, id), true
			r.addUnreadable(id, e.In.Kind)
		}
		if kind, _, body := parseEnvelope(e.In.Payload); kind == typeMegolm && len(body) > sessionIDSize {
			h.Keys = append(h.Keys, body[:sessionIDSize])
		}
	}
	rp.request(o.From, control{Request: &ids, Report: &r})
	h.Keys = slices.CompactFunc(h.Keys, bytes.Equal)
	if siblings, current := rp.siblings.list(); len(h.IDs)+len(h.Keys) > 0 && (len(siblings) > 0 || !current) {
		rp.sent.sendRepair(rp.env.self.User, control{Help: &h})
	}
}

func (rp *repairer) request(from Address, c control) {
	if d, _ := rp.directory.peer(from.User).device(from.Device); d.Signer == nil {
		rp.directory.invalidate(from.User)
	}
	rp.sent.sendRepair(from.User, c)
}

// help answers a sibling that cannot read messages. This device tells their sender which of them it
// has read, and gives an approved sibling their keys.
func (rp *repairer) help(device uint32, h help, approved bool) {
	c := Conversation{Group: h.Group}
	if h.Group == "" {
		c.User = h.From.User
	}
	ids := h.IDs[:min(len(h.IDs), idsPerRequest)]
	for _, id := range ids {
		if rp.inbox.read.known[readKey{h.From.User, c, id}] {
			rp.confirm(h.origin, id, true)
		}
	}
	for _, e := range rp.inbox.waiting {
		if !e.Done && originOf(e.In) == h.origin && slices.Contains(ids, canonicalID(e.In.ID)) {
			e.Reported, e.changed = true, true
		}
	}
	if !rp.forwardsKeys(approved) {
		return
	}
	var keys []forwardedKey
	for _, id := range h.Keys[:min(len(h.Keys), idsPerRequest)] {
		if k, ok := rp.senderKeys.export(h.From, h.Group, id); ok {
			keys = append(keys, k)
		}
	}
	for chunk := range slices.Chunk(keys, keysPerForward) {
		rp.sent.sendControl(rp.env.self.User, []uint32{device}, control{Forwarded: chunk})
	}
}

// confirmation is an id that this user can read.
type confirmation struct {
	id       string
	corrects bool // the sender may have a report that says otherwise
}

// confirm tells a sender, in the next Flush, that this user can read a message.
func (rp *repairer) confirm(o origin, id string, corrects bool) {
	if o.From.User != rp.env.self.User {
		rp.confirmations[o] = append(rp.confirmations[o], confirmation{id, corrects})
	}
}

func (rp *repairer) sendConfirmations() {
	byName := func(a, b origin) int {
		return cmp.Or(cmp.Compare(a.From.String(), b.From.String()), cmp.Compare(a.Group, b.Group))
	}
	for _, o := range slices.SortedFunc(maps.Keys(rp.confirmations), byName) {
		for chunk := range slices.Chunk(rp.confirmations[o], idsPerRequest) {
			r := report{Group: o.Group}
			for _, c := range chunk {
				if c.corrects {
					r.Readable = append(r.Readable, c.id)
				} else {
					r.Confirmed = append(r.Confirmed, c.id)
				}
			}
			rp.sent.sendRepair(o.From.User, control{Report: &r})
		}
	}
	clear(rp.confirmations)
}
