package talk

// Dismiss tells the server that an unread message is gone.
type Dismiss struct {
	Conversation string
	Order        uint64
}

func (Dismiss) effect() {}

// dismiss runs before a line is deleted or disappears.
func (m *Model) dismiss(c *Conversation, l *Line) []Effect {
	if !c.isUnread(l, m.Me) {
		return nil
	}
	return []Effect{Dismiss{c.Peer, l.Order}}
}

func (c *Conversation) isUnread(l *Line, me string) bool {
	isMessage := !l.IsEvent() && l.Body.Kind != KindDeleted && l.Body.Kind != KindTimer
	return isMessage && l.From != me && !l.paged && !l.undone && l.Order > c.read
}
