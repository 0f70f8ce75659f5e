package talk

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// TakesNumber reports whether a command acts on a message.
func TakesNumber(verb string) bool {
	return slices.Contains([]string{"reply", "react", "unreact", "edit", "delete", "save", "resend"}, verb)
}

// parseNumbered parses "[#N] text". The # may be left out where no text could be meant.
func parseNumbered(verb, rest string) (Command, error) {
	c := Command{Name: verb, Text: rest}
	word := rest
	if i := strings.IndexAny(rest, " \n"); i >= 0 {
		word = rest[:i]
	}
	digits, marked := strings.CutPrefix(word, "#")
	if digits != "" && strings.Trim(digits, "0123456789") == "" {
		after := strings.TrimSpace(rest[len(word):])
		if marked || verb != "reply" && verb != "edit" {
			n, err := strconv.Atoi(digits)
			if err != nil || n == 0 {
				return Command{}, fmt.Errorf("there is no message #%s", digits)
			}
			c.Number, c.Text = n, after
		} else if verb == "edit" && after != "" { // a wrong guess would overwrite another message
			return Command{}, fmt.Errorf("write /edit #%s TEXT for that message; a text that begins with a number needs a #N before it", digits)
		}
	}
	switch {
	case c.Text == "" && (verb == "reply" || verb == "edit"):
		return Command{}, fmt.Errorf("/%s needs a text, as in /%[1]s #3 see you", verb)
	case verb == "react" && len(strings.Fields(c.Text)) != 1:
		return Command{}, errors.New("/react needs one emoji, as in /react #3 👍")
	case verb == "resend" && c.Text != "" && c.Text != "new":
		return Command{}, errors.New("/resend takes a message's number and the word new, as in /resend #3 or /resend #3 new")
	case c.Text != "" && (verb == "delete" || verb == "unreact"):
		return Command{}, fmt.Errorf("/%s takes only a message's number, as in /%[1]s #3", verb)
	}
	return c, nil
}

// Target returns the message of the open conversation that a command acts on: the numbered
// one, or else the last that suits the command.
func (m *Model) Target(cmd Command) (*Line, error) {
	c := m.conversations[m.Open]
	if c == nil {
		return nil, fmt.Errorf("/%s needs an open conversation: type /to bob first", cmd.Name)
	}
	own := cmd.Name == "edit" || cmd.Name == "delete"
	var l *Line
	if cmd.Number > 0 {
		if l = c.find(func(l *Line) bool { return l.Number == cmd.Number }); l == nil {
			return nil, fmt.Errorf("there is no message #%d here", cmd.Number)
		}
	} else if own && slices.ContainsFunc(c.Pending, func(l *Line) bool { return l.failed && !l.Body.isChange() }) {
		return nil, fmt.Errorf("a message of yours was refused; /drop it, or give a number, as in /%s #3", cmd.Name)
	} else if own && slices.ContainsFunc(c.Pending, func(l *Line) bool { return !l.Body.isChange() }) {
		return nil, fmt.Errorf("a message of yours is not sent yet; wait or /drop it, or give a number, as in /%s #3", cmd.Name)
	} else if l = c.last(m.Me, cmd.Name); l == nil {
		return nil, fmt.Errorf("there is nothing here for /%s", cmd.Name)
	}
	switch {
	case cmd.Name == "resend" && cmd.Text == "" && len(c.LostChanges(l, m.Me)) > 0:
	case l.Body.Kind == KindDeleted:
		return nil, fmt.Errorf("message #%d was deleted", l.Number)
	case l.Body.Kind == KindTimer && slices.Contains([]string{"react", "unreact", "delete"}, cmd.Name):
		return nil, fmt.Errorf("#%d is a timer, and /%s needs a message", l.Number, cmd.Name)
	case cmd.Name == "resend" && !c.lost(l, m.Me):
		return nil, fmt.Errorf("message #%d is neither unreadable nor expired", l.Number)
	case own && l.From != m.Me && !(cmd.Name == "delete" && IsGroup(c.Peer)): // the user may be an admin
		return nil, fmt.Errorf("only %s can %s message #%d", l.From, cmd.Name, l.Number)
	case cmd.Name == "edit" && !l.Body.editable():
		return nil, fmt.Errorf("message #%d has no text to edit", l.Number)
	case cmd.Name == "save" && l.Body.File == "":
		return nil, fmt.Errorf("message #%d is not a file", l.Number)
	}
	return l, nil
}

// last returns the newest line that suits a command. It may be a deleted one, so that a
// repeated /delete does not go on to older messages.
func (c *Conversation) last(me, verb string) *Line {
	for _, l := range slices.Backward(c.Lines) {
		suits := l.From != me || c.Peer == me
		switch verb {
		case "edit", "delete":
			suits = l.From == me
		case "save":
			suits = l.Body.File != ""
		case "resend":
			suits = c.lost(l, me) && l.Body.Kind != KindDeleted || len(c.LostChanges(l, me)) > 0
		case "unreact":
			suits = slices.ContainsFunc(l.Reactions, func(r Reaction) bool { return r.User == me && r.Emoji != "" })
		}
		if suits && !l.IsEvent() {
			return l
		}
	}
	return nil
}
