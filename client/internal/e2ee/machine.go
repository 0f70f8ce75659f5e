package e2ee

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"
)

// Machine is the encryption state of one device. Its parts point at each other, so it must not be copied.
type Machine struct {
	env        env
	account    ownAccount
	directory  directory
	sessions   sessions
	groups     groups
	senderKeys senderKeys
	rosters    rosters
	admins     admins
	siblings   siblings
	backlog    backlog
	sender     sender
	sent       sentLog
	resender   resender
	inbox      inbox
	repairer   repairer
	ready      readyQueue

	sweptAt time.Time
}

// newMachine gives each part the others that it uses.
func newMachine(self Address, now func() time.Time) *Machine {
	m := &Machine{}
	m.env = env{self: self, now: now, secrets: 1, calls: map[uint64]func(int, []byte){}}
	m.account = ownAccount{env: &m.env, directory: &m.directory, groups: &m.groups, sent: &m.sent, inbox: &m.inbox, ready: &m.ready}
	m.directory = directory{
		env: &m.env, account: &m.account, admins: &m.admins, backlog: &m.backlog, resender: &m.resender, inbox: &m.inbox, ready: &m.ready,
		lookups: map[string]*lookup{}, revision: 1,
	}
	m.sessions = sessions{
		env: &m.env, account: &m.account, directory: &m.directory,
		run: binary.BigEndian.Uint64(newSeed()) | 1, claims: map[peerSession]*claim{},
	}
	m.groups = groups{
		env: &m.env, account: &m.account, admins: &m.admins, directory: &m.directory, sessions: &m.sessions, rosters: &m.rosters, backlog: &m.backlog,
		sent: &m.sent, inbox: &m.inbox, states: map[string]*groupState{},
	}
	m.senderKeys = senderKeys{env: &m.env, directory: &m.directory, inbox: &m.inbox}
	m.rosters = rosters{env: &m.env, account: &m.account, admins: &m.admins, groups: &m.groups, sent: &m.sent, ready: &m.ready}
	m.admins = admins{env: &m.env, account: &m.account, backlog: &m.backlog, directory: &m.directory, groups: &m.groups, rosters: &m.rosters, inbox: &m.inbox}
	m.siblings = siblings{
		env: &m.env, account: &m.account, admins: &m.admins, directory: &m.directory, groups: &m.groups, senderKeys: &m.senderKeys, rosters: &m.rosters,
		sent: &m.sent, resender: &m.resender, ready: &m.ready,
	}
	m.backlog = backlog{env: &m.env, account: &m.account, directory: &m.directory}
	m.sender = sender{
		env: &m.env, account: &m.account, directory: &m.directory, sessions: &m.sessions, groups: &m.groups, backlog: &m.backlog,
		sent: &m.sent, mismatches: map[string]int{}, checked: map[string]bool{}, refusedAsForbidden: map[string]bool{},
	}
	m.sent = sentLog{env: &m.env}
	m.resender = resender{
		env: &m.env, directory: &m.directory, sessions: &m.sessions, groups: &m.groups, siblings: &m.siblings, backlog: &m.backlog,
		sent: &m.sent, inbox: &m.inbox, ready: &m.ready,
	}
	m.inbox = inbox{
		env: &m.env, account: &m.account, admins: &m.admins, directory: &m.directory, sessions: &m.sessions, groups: &m.groups, senderKeys: &m.senderKeys,
		rosters: &m.rosters, siblings: &m.siblings, backlog: &m.backlog, resender: &m.resender, repairer: &m.repairer, ready: &m.ready,
	}
	m.repairer = repairer{
		env: &m.env, account: &m.account, directory: &m.directory, senderKeys: &m.senderKeys, siblings: &m.siblings, sent: &m.sent,
		inbox: &m.inbox, resyncedAt: map[Address]time.Time{}, confirmations: map[origin][]confirmation{},
	}
	m.ready = readyQueue{env: &m.env}
	return m
}

// Open continues from the records of earlier Effects, or makes the device's keys if there are none.
// A new device may begin with the records of ForSuccessor.
func Open(self Address, records []Record, now func() time.Time) (*Machine, error) {
	m := newMachine(self, now)
	if err := m.env.store.load(records); err != nil {
		return nil, err
	}
	m.env.store.get(keyCounter, &m.env.counter)
	if err := m.account.open(); err != nil {
		return nil, fmt.Errorf("open the device's keys: %w", err)
	}
	m.groups.load()
	m.senderKeys.convert()
	m.inbox.read.load(&m.env.store)
	m.sent.load()
	m.ready.keys = m.env.store.keys(prefixReady)
	m.inbox.load()
	for _, key := range m.env.store.keys(prefixRemoval) {
		m.env.remove(key)
	}
	for _, key := range m.env.store.keys(prefixFormer) {
		m.groups.tellFormer(key)
	}
	return m, nil
}

// Flush does the work that is due, and returns the effects since the last Flush.
func (m *Machine) Flush() Effects {
	m.account.maintain()
	m.directory.reportKeylessSiblings()
	m.repairer.requestResends()
	m.repairer.sendConfirmations()
	wake := earlier(m.inbox.release(), m.resender.reportUnconfirmed())
	wake = earlier(wake, m.env.repeatPostponed())
	m.sweep()
	m.groups.flagNext()
	m.admins.lookUpNext()
	m.directory.startLookups()
	m.sessions.startClaims()

	if !m.env.resumeAt.IsZero() && !m.env.now().Before(m.env.resumeAt) {
		m.env.resumeAt, m.env.effects.Resume = time.Time{}, true
	}
	effects := m.env.effects
	m.env.effects = Effects{}
	effects.Writes = m.env.store.flush()
	if wake = earlier(wake, earlier(m.env.resumeAt, m.directory.keylessAt)); !wake.IsZero() {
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

// Answer passes the final answer to a Call. The body of a refusal has its "code", "reason" and "detail".
func (m *Machine) Answer(id uint64, status int, body []byte) {
	if handle, ok := m.env.calls[id]; ok {
		delete(m.env.calls, id)
		handle(status, body)
	}
}

// Calling reports whether a Call has no answer yet. If none has after a Flush, the device's keys are
// published, or the directory has refused them.
func (m *Machine) Calling() bool { return len(m.env.calls)+len(m.env.postponed) > 0 }

// Checking reports whether a received message waits for the directory to name its sender's key. An
// SDK holds a drained frame back meanwhile, so that the backlog comes first. A wait for a quarantine to end does not count.
func (m *Machine) Checking() bool {
	return slices.ContainsFunc(m.inbox.waiting, func(e *entry) bool { return e.checking && !m.inbox.awaitsQuarantined(e) })
}

// sweep deletes expired records, once an hour.
func (m *Machine) sweep() {
	if m.env.within(m.sweptAt, time.Hour) {
		return
	}
	m.sweptAt = m.env.now()
	m.sent.prune()
	for _, prefix := range []string{prefixSenderKeys, prefixStatus, prefixReports, prefixEdits, prefixDeleted, prefixOwnDeleted} {
		for _, key := range m.env.store.keys(prefix) {
			if m.env.now().After(m.env.store.expiry(key)) {
				m.env.store.delete(key)
			}
		}
	}
}
