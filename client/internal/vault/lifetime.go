package vault

import "github.com/rookery-im/rookery/client/internal/e2ee"

// hasMissedTimer reports whether a message's lifetime carries a newer timer change than the vault has. docs/reference/content.md
// specifies the same rule for apps.
func (m *Machine) hasMissedTimer(l *line) bool {
	isTrusted := l.plain() || l.Protection == e2ee.Encrypted
	setAt := number(l.Lifetime.Time)
	if l.role != ordinary || !isTrusted || setAt == 0 {
		return false
	}

	timers := m.timersOf(l.Conversation)
	if setAt >= l.Time && len(timers) > 0 {
		return false // the change was dated by a wrong clock, so it may be older than the known changes
	}
	known := lastBefore(timers, l.Time)
	if known == nil {
		return l.Lifetime.Seconds > 0
	}
	return known.seconds != int64(l.Lifetime.Seconds) && setAt > known.setAt()
}

// setAt returns when a member set a timer, or 0 if the timer is known only from the server. An adopted timer has no order.
func (l *line) setAt() number {
	if l.Order == 0 {
		return number(l.Lifetime.Time)
	}
	return l.Time
}
