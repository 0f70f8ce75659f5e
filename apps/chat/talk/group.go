package talk

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/apps/chat/plain"
)

// KindEvent is the Body.Kind of a line that describes a change of a group. Its text
// is a whole sentence. Such a line has no ticks and is never unread.
const KindEvent = "group event"

// groupSign begins a group's name. No user id has it, so a group cannot pose as a user.
const groupSign = "#"

// IsGroup reports whether an id is a group's.
func IsGroup(id string) bool { return strings.HasPrefix(id, "g_") }

// IsEvent reports whether the line describes a change of a group.
func (l *Line) IsEvent() bool { return l.Body.Kind == KindEvent || IsGroup(l.From) }

// Title is what a conversation is called: #name for a group whose name is known,
// otherwise the id.
func (m *Model) Title(peer string) plain.Text {
	if name := m.names[peer]; name != "" && IsGroup(peer) {
		return groupSign + name
	}
	return plain.Text(peer)
}

// NamedGroups returns the ids of the groups whose names are known, sorted.
func (m *Model) NamedGroups() []string {
	var ids []string
	for id := range m.names {
		if IsGroup(id) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// Resolve returns the id of the group that #name means, and any other peer as it is.
// Names are not unique, and an ambiguous one is an error: a guess could send a
// message to strangers.
func (m *Model) Resolve(peer string) (string, error) {
	if !strings.HasPrefix(peer, groupSign) {
		return peer, nil
	}
	title := plain.Name(peer[len(groupSign):])
	ids := slices.DeleteFunc(m.NamedGroups(), func(id string) bool { return !strings.EqualFold(string(m.names[id]), string(title)) })
	switch len(ids) {
	case 0:
		return "", fmt.Errorf("no group is called #%s; /groups lists yours", title)
	case 1:
		return ids[0], nil
	default:
		return "", fmt.Errorf("%d groups are called #%s; use an id: %s", len(ids), title, strings.Join(ids, ", "))
	}
}

// parseNewGroup parses "Book club @bob @carol".
func parseNewGroup(verb, rest string) (Command, error) {
	c := Command{Name: verb}
	words := strings.Fields(rest)
	first := len(words)
	for first > 0 && strings.HasPrefix(words[first-1], "@") {
		first--
	}
	if c.Text = strings.TrimPrefix(strings.Join(words[:first], " "), groupSign); c.Text == "" {
		return Command{}, fmt.Errorf("/%s needs a name, as in /%[1]s Book club @bob @carol", verb)
	}
	for _, word := range words[first:] {
		if err := CheckUser(word[1:]); err != nil {
			return Command{}, err
		}
	}
	c.To = strings.Join(words[first:], " ")
	return c, nil
}

// Members returns the users that a /group or /channel command names.
func (c Command) Members() []string {
	users := strings.Fields(c.To)
	for i := range users {
		users[i] = users[i][1:]
	}
	return users
}

// Invitation is the one word that /invite shows and /join takes.
func Invitation(group, code string) string { return group + "/" + code }

func parseJoin(rest string) (Command, error) {
	group, code, _ := strings.Cut(rest, "/")
	if !IsGroup(group) || CheckPeer(group) != nil || code == "" {
		return Command{}, fmt.Errorf("/join needs an invitation as /invite shows it: g_.../code")
	}
	return Command{Name: "join", To: group, Text: code}, nil
}

// addUndelivered takes what a receipt says of the orders that no earlier one has covered. A server
// that was restored from a backup lists delivered messages too.
func (c *Conversation) addUndelivered(ranges []Range) {
	for _, r := range ranges {
		if r.First = max(r.First, c.delivered+1); r.First <= r.Last {
			c.undelivered = append(c.undelivered, r)
		}
	}
	c.undelivered = c.undelivered[max(0, len(c.undelivered)-linesKept):]
}
