package vault

import "github.com/rookery-im/rookery/client/internal/e2ee"

// hasMissedTimer reports whether a message's lifetime names a later change of the timer than the vault has.
// docs/reference/content.md gives apps the same rule.
func (m *Machine) hasMissedTimer(l *line) bool {
	isTrusted := l.plain() || l.Protection == e2ee.Encrypted
	setAt := number(l.Lifetime.Time)
	if l.role != ordinary || !isTrusted || setAt == 0 {
		return false
	}

	timers := m.timersOf(l.Conversation)
	if setAt >= l.Time && len(timers) > 0 {
		return false // a wrong clock has dated the change, so it may be older than the known ones
	}
	known := lastBefore(timers, l.Time)
	if known == nil {
		return l.Lifetime.Seconds > 0
	}
	return known.seconds != int64(l.Lifetime.Seconds) && setAt > known.setAt()
}

// setAt returns when a member set a timer, or 0 if only the server has named it. An adopted timer has no order.
func (l *line) setAt() number {
	if l.Order == 0 {
		return number(l.Lifetime.Time)
	}
	return l.Time
}
