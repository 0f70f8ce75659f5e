package vault

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rookery-im/rookery/client/internal/e2ee"
)

// The letters of Result.Compared.
const (
	held     = 'h'
	lacking  = 'l'
	excluded = 'x' // a rule keeps the message out, so adding it would not help
)

// Edition names the vault that this device keeps, or is empty. It changes when the vault may have
// lost messages, so that an application knows when to add its history again.
func (m *Machine) Edition() string {
	if !m.active() {
		return ""
	}
	return fmt.Sprint(m.state.Manifest.Vault, "/", m.state.Manifest.Lost)
}

// Add puts a history file's messages and marks into the vault, if there is one. Repeats do no harm.
func (m *Machine) Add(history string) *e2ee.Refusal {
	lines, ok := linesToAdd(history)
	if !ok {
		return errBadHistory
	}
	if m.recording() {
		m.add(lines...)
	}
	return nil
}

// linesToAdd leaves out the notes, which an application may not write.
func linesToAdd(history string) ([]*line, bool) {
	lines, ok := parseHistory([]byte(history))
	lines = slices.DeleteFunc(sorted(lines), func(l *line) bool { return l.Note != "" })
	return append(lines, headerMarks([]byte(history))...), ok
}

// compare returns a letter for each summary. It needs the indexes of all files, which a round leaves.
func (m *Machine) compare(summaries []string) string {
	if len(summaries) == 0 {
		return ""
	}
	rules := m.rules()
	letters := make([]byte, len(summaries))
	for i, summary := range summaries {
		l := parseSummary(summary)
		switch {
		case l.amends() && m.indexes.has(markChange(l)), !l.amends() && m.indexes.has(markLine(l.identity())):
			letters[i] = held
		case len(rules.apply([]*line{l})) == 0:
			letters[i] = excluded
		default:
			letters[i] = lacking
		}
	}
	return string(letters)
}

// parseSummary reads "conversation sender id time order role", with the time in hexadecimal. The id of an
// amendment is its target's, because an application keeps a change's effect and not its id.
func parseSummary(summary string) *line {
	words := append(strings.Split(summary, " "), make([]string, 5)...)
	time, _ := strconv.ParseUint(words[3], 16, 64)
	order, _ := strconv.ParseUint(words[4], 10, 64)
	f := fields{Conversation: conversationOf(words[0]), From: e2ee.Address{User: words[1]}, ReplyTo: words[2], Time: number(time), Order: number(order)}
	return &line{fields: f, key: canonical(words[2]), role: role(words[5])}
}

func conversationOf(peer string) e2ee.Conversation {
	if strings.HasPrefix(peer, "g_") {
		return e2ee.Conversation{Group: peer}
	}
	return e2ee.Conversation{User: peer}
}
