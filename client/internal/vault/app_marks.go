package vault

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
)

// KeepMarks adds pins, ticks and the like to the vault, if there is one. It takes the JSON array that
// docs/reference/content.md describes. Repeats do no harm.
func (m *Machine) KeepMarks(array []byte) {
	if m.recording() {
		m.add(slices.DeleteFunc(parseAppMarks(array), func(l *line) bool { return m.indexes.has(markLine(l.identity())) })...)
	}
}

// parseAppMarks returns a note for each valid entry.
func parseAppMarks(array []byte) (notes []*line) {
	var entries []json.RawMessage
	_ = json.Unmarshal(array, &entries) // anything else has no marks
	for _, e := range entries {
		var peer, name string
		var value uint64
		if json.Unmarshal(e, &[]any{&peer, &name, &value}) != nil || value == 0 {
			continue
		}
		if l := newLine(fields{ID: fmt.Sprintf("mark:%s:%d", name, value), Conversation: conversationOf(peer), ReplyTo: name, Order: number(value), Note: appMark}); l != nil {
			notes = append(notes, l)
		}
	}
	return notes
}

// headerMarks returns the marks in the first line of a history file.
func headerMarks(history []byte) []*line {
	var first struct{ Marks json.RawMessage }
	_ = json.NewDecoder(bytes.NewReader(history)).Decode(&first) // parseHistory reports a bad line
	return parseAppMarks(first.Marks)
}

// headerWithMarks returns the first line of a history file that has the marks among these lines.
func headerWithMarks(all []*line) string {
	var entries [][]any
	for _, l := range all {
		if l.role == appMark {
			entries = append(entries, []any{l.Conversation.User + l.Conversation.Group, l.ReplyTo, uint64(l.Order)})
		}
	}
	if entries == nil {
		return firstLine
	}
	return string(toJSON(map[string]any{"history": 1, "marks": entries})) + "\n"
}

// dropOldMarks keeps the highest value of each mark. A lower one in another file stays until the files merge.
func dropOldMarks(all []*line) []*line {
	highest := map[target]number{}
	for _, l := range all {
		if l.role == appMark {
			highest[l.target()] = max(highest[l.target()], l.Order)
		}
	}
	return slices.DeleteFunc(all, func(l *line) bool { return l.role == appMark && l.Order < highest[l.target()] })
}
