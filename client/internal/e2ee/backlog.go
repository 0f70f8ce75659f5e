package e2ee

import "time"

// A program that reads no entry for this long is taken not to read its backlog.
const backlogPatience = 2 * time.Second

// backlogState is how far this device has read its mailbox.
type backlogState struct {
	drained bool
	heardAt time.Time // when an entry last came, or a send began to wait for one
}

// Drained reports that every entry that waited when the connection began has been passed to Receive.
func (m *Machine) Drained() {
	m.backlog.drained = true
	m.settlePins()
}

// Offline reports that the connection has ended.
func (m *Machine) Offline() {
	m.backlog = backlogState{}
	for _, state := range m.groups {
		if state.key != nil {
			state.key.progressAt = time.Time{}
		}
	}
}

// notePin notes that the directory has given a new account key for a contact.
func (m *Machine) notePin() {
	if !m.backlog.drained && !m.account.NewPins && m.account.Seed != nil && len(m.peer(m.self.User).approved()) > 0 {
		m.account.NewPins, m.backlog.heardAt = true, time.Time{}
		m.saveAccount()
	}
}

// awaitBacklog holds sends back while the backlog may say that another of this user's devices has
// verified a different key than the one that was just pinned.
func (m *Machine) awaitBacklog() Sealed {
	if !m.account.NewPins {
		return Sealed{}
	}
	if m.backlog.heardAt.IsZero() {
		m.backlog.heardAt = m.now()
	}
	if m.within(m.backlog.heardAt, backlogPatience) {
		return m.waitUntil(m.backlog.heardAt.Add(backlogPatience))
	}
	m.settlePins()
	return Sealed{}
}

func (m *Machine) settlePins() {
	if m.account.NewPins {
		m.account.NewPins, m.effects.Resume = false, true
		m.saveAccount()
	}
}
