package e2ee

import (
	"slices"
	"time"
)

const (
	// A message that cannot be decrypted holds up its conversation for this long.
	holdTime = 30 * time.Second
	// The hold is short in a group, where it delays other senders, and if the message was not for this device.
	shortHoldTime = 2 * time.Second
	// Beyond these limits, the oldest entries are given up.
	waitingCount = 2048
	waitingBytes = 16 << 20
)

// entry is a mailbox entry that has not come out yet, or that may still be replaced.
type entry struct {
	In      Incoming
	Tick    uint64
	Arrived time.Time
	// Floor is the highest number that its sender had used in the conversation when it arrived.
	Floor uint64
	Gaps  []gap `json:",omitempty"` // below Floor
	Done  bool
	Item  *Item `json:",omitempty"` // nil if it is done and there is nothing to show
	// Shown means that it no longer holds up its conversation.
	Shown    bool
	Requests int // made as an approved device
	// Reported means that its sender was told that this user cannot read it.
	Reported bool `json:",omitempty"`
	// Backdated means that a much later message of the conversation had arrived before it.
	Backdated bool `json:",omitempty"`
	// Reach is its sender's time in the adminsRecord, if that role has ended at a later place than this entry's.
	Reach *int64 `json:",omitempty"`
	// Unannounced means that its sender was an unannounced member at its place.
	Unannounced bool `json:",omitempty"`
	// Decrypted is set while it waits for the directory after its message key was used.
	Decrypted *savedDecryption `json:",omitempty"`

	since     time.Time     // when this run of the program began to wait for it
	hold      time.Duration // for how long it then holds up its conversation
	requestAt time.Time     // when to ask its sender for it, if at all
	checking  bool          // it waits for the directory
	changed   bool          // it differs from its record
	canonical string        // see canonicalID
}

// canonicalID keeps its result, because each decrypted message is compared with all waiting entries.
func (e *entry) canonicalID() string {
	if e.canonical == "" {
		e.canonical = canonicalID(e.In.ID)
	}
	return e.canonical
}

// savedDecryption is what a decrypted entry needs to be attempted again. Decrypting it a second time could fail,
// because the sender's later messages advance the ratchet meanwhile.
type savedDecryption struct {
	Header                     header
	Payload, Signer, Certified []byte
	NewSession                 bool `json:",omitempty"`
}

func (e *entry) keepDecrypted(d decrypted) {
	e.Decrypted, e.changed = &savedDecryption{d.header, d.payload, d.signer, d.certified, d.newSession}, true
}

func (o *savedDecryption) load() decrypted {
	return decrypted{header: o.Header, payload: o.Payload, signer: o.Signer, certified: o.Certified, newSession: o.NewSession, commit: func() {}}
}

func (e *entry) finish(item *Item) {
	e.Done, e.Item, e.Decrypted, e.changed = true, item, nil, true
	e.checking, e.requestAt = false, time.Time{}
}

// inbox decrypts entries, and holds each until its turn. It passes control messages to the part that they concern.
type inbox struct {
	env        *env
	account    *ownAccount
	admins     *admins
	directory  *directory
	sessions   *sessions
	groups     *groups
	senderKeys *senderKeys
	rosters    *rosters
	siblings   *siblings
	backlog    *backlog
	resender   *resender
	repairer   *repairer
	ready      *readyQueue

	waiting []*entry // in order of arrival
	read    readLog
}

func (ib *inbox) load() {
	for _, key := range ib.env.store.keys(prefixWaiting) {
		if e := (&entry{since: ib.env.now()}); ib.env.store.get(key, e) {
			if ib.waiting = append(ib.waiting, e); e.Reported && !e.Done {
				ib.directory.fresh(e.In.From.User, forever) // the sender may have a new device to report to
			}
		}
	}
	ib.retry(func(e *entry) bool { return !e.Shown || e.Requests < plannedRequests })
}

// release moves the entries whose turn has come to Next, and returns when it must run again.
func (ib *inbox) release() (wake time.Time) {
	count, size := len(ib.waiting), ib.waitingSize()
	if count > waitingCount || size > waitingBytes {
		ib.repairer.sendReports() // before any entry is given up
	}
	held := map[Conversation]bool{}
	ib.waiting = slices.DeleteFunc(ib.waiting, func(e *entry) bool {
		c := e.In.Conversation
		expired := e.Shown && ib.env.now().Sub(e.Arrived) > sentRetention // its sender no longer keeps it
		evict := count > waitingCount || size > waitingBytes || expired
		turn := !held[c] || e.Shown || evict

		holding := !e.Done && !e.Shown
		if holding && (evict || turn && ib.holdIsOver(e)) {
			ib.emitUnreadable(e)
			e.Shown, e.changed = true, true
		}
		if e.Done && (turn || e.Item == nil) || evict {
			if e.Item != nil {
				e.Item.Replaces = e.Shown && e.In.Kind != KindControl
				ib.ready.emit(*e.Item)
			}
			ib.env.store.delete(tickKey(prefixWaiting, e.Tick))
			count, size = count-1, size-len(e.In.Payload)
			return true
		}

		if !e.Shown && !held[c] {
			held[c] = true
			if !e.checking {
				wake = earlier(wake, e.since.Add(e.hold))
			}
		}
		wake = earlier(wake, e.requestAt)
		if e.changed {
			ib.env.store.put(tickKey(prefixWaiting, e.Tick), e)
			e.changed = false
		}
		return false
	})
	return wake
}

func (ib *inbox) waitingSize() (size int) {
	for _, e := range ib.waiting {
		size += len(e.In.Payload)
	}
	return size
}

// holdIsOver reports whether an unreadable entry must stop holding up its conversation.
func (ib *inbox) holdIsOver(e *entry) bool {
	if e.checking {
		return false // the directory's answer will come
	}
	return e.In.Kind == KindControl || !ib.env.within(e.since, e.hold)
}

func (ib *inbox) emitUnreadable(e *entry) {
	if item := unreadable(e); item != nil {
		ib.ready.emit(*item)
	}
}

// unreadable returns the placeholder of an entry. A CONTROL message has none.
func unreadable(e *entry) *Item {
	if e.In.Kind == KindControl {
		return nil
	}
	in := e.In
	in.ReplyTo, in.Payload, in.Mentions, in.RemovedBy, in.Lifetime = "", nil, nil, "", Lifetime{}
	return &Item{Entry: &in, Protection: Unreadable}
}

// requestAgain plans another request for the chosen entries.
func (ib *inbox) requestAgain(chosen func(*entry) bool, at time.Time) {
	for _, e := range ib.waiting {
		if !e.Done && !e.checking && e.Requests < maxRequests && chosen(e) {
			e.requestAt = earlier(e.requestAt, at)
		}
	}
}

// askedOf chooses the entries of a user that have been asked for.
func askedOf(user string) func(*entry) bool {
	return func(e *entry) bool { return e.In.From.User == user && (e.Requests > 0 || e.Reported) }
}
