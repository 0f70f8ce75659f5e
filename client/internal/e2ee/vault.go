package e2ee

// Package vault needs these methods, besides those of siblings.go.

// Notify queues a notice for the application.
func (m *Machine) Notify(n Notice) { m.ready.notify(n) }

// IsChannel reports whether the last lookup of a group has found a channel.
func (m *Machine) IsChannel(group string) bool {
	state := m.groups.states[group]
	return state != nil && state.channel
}
