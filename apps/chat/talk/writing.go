package talk

import "slices"

// IsBot: a user's profile says that it is a bot.
type IsBot struct{ User string }

func (IsBot) event() {}

// Bot reports whether a user is known to be a bot.
func (m *Model) Bot(user string) bool { return m.bots[user] }

// write shows the text so far of a message. It is never saved.
func (c *Conversation) write(e Typing) {
	i := slices.IndexFunc(c.Writing, func(l *Line) bool { return l.From == e.From })
	l := Line{ID: e.ID, From: e.From, At: e.At, Body: Body{Text: e.Draft}, Writing: true}
	switch {
	case !e.On && i >= 0:
		c.Writing = slices.Delete(c.Writing, i, i+1)
	case !e.On || e.Draft == "":
	case i >= 0:
		*c.Writing[i] = l // the view may be anchored at it
	default:
		c.Writing = append(c.Writing, &l)
	}
}
