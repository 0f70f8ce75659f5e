package talk

import (
	"regexp"
	"slices"
	"strings"
)

// mentionsMost is the server's limit for one message.
const mentionsMost = 64

var mention = regexp.MustCompile(`(?:^|[\s(])@([\w+.@-]*[\w+-])`)

// Mentions returns the users that a text names with @.
func Mentions(text string) (users []string) {
	for _, match := range mention.FindAllStringSubmatch(text, -1) {
		if user := match[1]; len(users) < mentionsMost && CheckUser(user) == nil && !slices.Contains(users, user) {
			users = append(users, user)
		}
	}
	return users
}

// MentionsMe reports whether another user's line mentions this one.
func (m *Model) MentionsMe(l *Line) bool {
	return l.From != m.Me && slices.ContainsFunc(strings.Fields(l.Body.Mentions), func(user string) bool { return strings.EqualFold(user, m.Me) })
}
