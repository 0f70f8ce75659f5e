package e2ee

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"maunium.net/go/mautrix/crypto/goolm/account"
)

// Machine is the encryption state of one device.
type Machine struct {
	self Address
	now  func() time.Time

	// These fields mirror records.
	store    store
	olm      *account.Account
	account  accountRecord
	sent     []sentRef // oldest first
	sentSize int
	waiting  []*entry // in order of arrival
	ready    []string // keys of the Items for Next, in order
	read     readLog

	// These fields are rebuilt after a restart.
	identity      []byte // the Curve25519 key, then the Ed25519 key
	counter       uint64
	run           uint64 // random: tells this run from all others, also those from a copy of the store
	revision      uint64 // grows when any user's devices may have changed
	secrets       uint64 // grows when the result of Secrets changes
	lookups       map[string]*lookup
	groups        map[string]*groupState
	claims        map[peerSession]*claim
	resyncedAt    map[Address]time.Time
	confirmations map[origin][]confirmation // for the next Flush
	shared        [][]byte                  // for Shared
	unflagged     []string                  // encrypted groups that the server may take for plain ones
	mismatches    map[string]int            // by message id
	lookingUp     bool                      // a lookup is wanted
	flagging      bool
	setup         setupState
	backlog       backlogState
	sweptAt       time.Time
	resumeAt      time.Time // when a send that waits for time should try again

	lastCall uint64
	calls    map[uint64]func(status int, body []byte)
	effects  Effects
}

// Open continues from the records of earlier Effects, or makes the device's keys if there are none.
func Open(self Address, records []Record, now func() time.Time) (*Machine, error) {
	m := &Machine{
		self: self, now: now, run: binary.BigEndian.Uint64(newSeed()) | 1, revision: 1, secrets: 1,
		lookups: map[string]*lookup{}, groups: map[string]*groupState{}, claims: map[peerSession]*claim{},
		resyncedAt: map[Address]time.Time{}, confirmations: map[origin][]confirmation{},
		mismatches: map[string]int{}, calls: map[uint64]func(int, []byte){},
	}
	if err := m.store.load(records); err != nil {
		return nil, err
	}
	m.store.get(keyCounter, &m.counter)
	if err := m.openAccount(); err != nil {
		return nil, fmt.Errorf("open the device's keys: %w", err)
	}
	m.loadGroups()
	m.convertSenderKeys()
	m.read.load(&m.store)
	m.loadSent()
	m.loadInbox()
	return m, nil
}

// Flush does the work that is due, and returns the effects since the last Flush.
func (m *Machine) Flush() Effects {
	m.maintainAccount()
	m.reportKeylessSiblings()
	m.requestResends()
	m.sendConfirmations()
	wake := earlier(m.release(), m.reportUnconfirmed())
	m.sweep()
	m.flagGroups()
	m.startLookups()
	m.startClaims()

	if !m.resumeAt.IsZero() && !m.now().Before(m.resumeAt) {
		m.resumeAt, m.effects.Resume = time.Time{}, true
	}
	effects := m.effects
	m.effects = Effects{}
	effects.Writes = m.store.flush()
	if wake = earlier(wake, earlier(m.resumeAt, m.setup.keylessAt)); !wake.IsZero() {
		effects.Wake = wake.UnixMilli() + 1
	}
	return effects
}

// earlier returns the earlier of two times, of which a zero one means never.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// Answer passes the final answer to a Call. The body of a refusal has its "code" and "detail".
func (m *Machine) Answer(id uint64, status int, body []byte) {
	if handle, ok := m.calls[id]; ok {
		delete(m.calls, id)
		handle(status, body)
	}
}

// Calling reports whether a Call has no answer yet. If none has after a Flush, the device's keys are
// published, or the directory has refused them.
func (m *Machine) Calling() bool { return len(m.calls) > 0 }

// Checking reports whether a received message waits for the directory to name its sender's key. An
// SDK holds a drained frame back meanwhile, so that the backlog comes first.
func (m *Machine) Checking() bool {
	return slices.ContainsFunc(m.waiting, func(e *entry) bool { return e.checking })
}

// sweep deletes expired records, once an hour.
func (m *Machine) sweep() {
	if m.within(m.sweptAt, time.Hour) {
		return
	}
	m.sweptAt = m.now()
	m.pruneSent()
	for _, key := range slices.Concat(m.store.keys(prefixSenderKeys), m.store.keys(prefixStatus), m.store.keys(prefixReports)) {
		if m.now().After(m.store.expiry(key)) {
			m.store.delete(key)
		}
	}
}
