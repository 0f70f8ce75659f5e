package vault

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"github.com/rookery-im/rookery/client/internal/e2ee"
)

const (
	firstLine = `{"history":1}` + "\n"
	// lineBytes has room for the largest payload in base64.
	lineBytes = 128 << 10
)

// kinds has the names of rookery.client.v1.Kind, by number.
var kinds = []string{"TEXT", "TEXT", "IMAGE", "VIDEO", "AUDIO", "DOCUMENT", "LOCATION", "CONTACT", "STATUS", "ENCRYPTED", "CONTROL"}

// fields is a line of a history file. A line with a Note is this package's own, and never leaves it.
type fields struct {
	ID            string            `json:"id"`
	Conversation  e2ee.Conversation `json:"conversation"`
	From          e2ee.Address      `json:"from,omitzero"`
	Order         number            `json:"order,omitempty"`
	Time          number            `json:"time"`
	Kind          any               `json:"kind,omitempty"` // a name, or the number of a newer kind
	ReplyTo       string            `json:"replyTo,omitempty"`
	Payload       []byte            `json:"payload,omitempty"`
	Mentions      []string          `json:"mentions,omitempty"`
	Lifetime      e2ee.Lifetime     `json:"lifetime,omitzero"`
	RemovedBy     string            `json:"removedBy,omitempty"`
	Protection    e2ee.Protection   `json:"protection,omitempty"`
	UnreadableFor []string          `json:"unreadableFor,omitempty"`
	Note          role              `json:"note,omitempty"`
}

// number is a uint64 in protobuf's JSON mapping.
type number uint64

func (n number) MarshalJSON() ([]byte, error) {
	return strconv.AppendQuote(nil, strconv.FormatUint(uint64(n), 10)), nil
}

func (n *number) UnmarshalJSON(text []byte) error {
	value, err := strconv.ParseUint(string(bytes.Trim(text, `"`)), 10, 64)
	*n = number(value)
	return err
}

// role is what a line does to other lines.
type role string

const (
	ordinary role = ""
	reaction role = "reaction"
	edit     role = "edit"
	deletion role = "delete"
	timer    role = "timer"
	// forgetMessage removes the message ReplyTo. The other two remove a conversation up to their
	// time: because the user has cleared it, or at the size limit.
	forgetMessage role = "message"
	forgetChat    role = "chat"
	forgetOldest  role = "oldest"
	// forgetTimer removes the timers with its time, which a wrong clock has dated ahead.
	forgetTimer role = "replaced"
	// These say whether the user in UnreadableFor can read the message ReplyTo. canRead is final.
	cannotRead = role(e2ee.CannotRead)
	canRead    = role(e2ee.CanRead)
	// appMark is a pin, a tick or the like, with the name ReplyTo and the value Order.
	appMark role = "mark"
)

// target names the messages with one id in a conversation. The sender chooses the id, so only an
// identity names one message.
type target struct {
	chat e2ee.Conversation
	id   string
}

type identity struct {
	target
	user string
}

// line is a parsed line. It is never changed, and does not hold its payload twice.
type line struct {
	fields
	text       []byte // without the newline
	key        string // the id, in one spelling
	role       role
	seconds    int64  // of a timer
	media      string // the id of its file
	hasPayload bool
}

// parseLine returns nil for a line that is damaged or unreadable.
func parseLine(text []byte) *line {
	l := &line{text: text}
	if len(text) > lineBytes || json.Unmarshal(text, &l.fields) != nil || l.ID == "" || l.Protection == e2ee.Unreadable ||
		(l.Conversation.User == "") == (l.Conversation.Group == "") {
		return nil
	}
	if l.role = l.Note; l.Kind != "TEXT" && l.Kind != nil {
		l.readContent()
	}
	l.key, l.hasPayload, l.Payload = canonical(l.ID), len(l.Payload) > 0, nil
	return l
}

// object is a JSON object. Unlike a struct, it tells "timer" from "TIMER", as an app does.
type object map[string]json.RawMessage

// readContent reads what the vault needs of a rookery.content.v1.Content.
func (l *line) readContent() {
	var content, body object
	_ = json.Unmarshal(l.Payload, &content) // other bytes are an ordinary message
	names := slices.DeleteFunc([]string{"text", "media", "location", "contact", "reaction", "edit", "delete", "timer", "custom"}, func(name string) bool { return content[name] == nil })
	if len(names) != 1 || json.Unmarshal(content[names[0]], &body) != nil || body == nil {
		return
	}
	var id string
	var seconds number
	switch what := role(names[0]); {
	case what == "media" && json.Unmarshal(body["id"], &id) == nil && isMediaID(id):
		l.media = id
	case l.Kind != "CONTROL":
	case what == timer && (body["seconds"] == nil || json.Unmarshal(body["seconds"], &seconds) == nil && seconds < 1<<32):
		l.role, l.seconds = timer, int64(seconds)
	case what == reaction || what == edit || what == deletion:
		l.role = what
	}
}

func newLine(f fields) *line { return parseLine(toJSON(f)) }

// isMediaID is as strict as the server, which refuses a whole write for one malformed id.
func isMediaID(id string) bool {
	rest, ok := strings.CutPrefix(id, "m_")
	return ok && len(rest) == 48 && strings.Trim(rest, "abcdefghijklmnopqrstuvwxyz234567") == ""
}

func canonical(id string) string { return strings.ToLower(strings.ReplaceAll(id, "-", "")) }

func (l *line) identity() identity { return identity{target{l.Conversation, l.key}, l.From.User} }
func (l *line) target() target     { return target{l.Conversation, canonical(l.ReplyTo)} }
func (l *line) size() int          { return len(l.text) + 1 }
func (l *line) plain() bool        { return l.Protection == e2ee.Plain || l.Protection == "" }

// amends reports whether the line is about the message ReplyTo, and leaves with it.
func (l *line) amends() bool {
	return slices.Contains([]role{reaction, edit, deletion, cannotRead, canRead}, l.role)
}

// isRule reports whether the line makes others leave. As in an app, a suspect message changes nothing.
func (l *line) isRule() bool {
	return l.Note != "" && l.role != appMark && !l.amends() || (l.role == deletion || l.role == timer) && (l.plain() || l.Protection == e2ee.Encrypted)
}

// emptied returns what stays of a deleted message.
func (l *line) emptied() *line {
	f := l.fields
	f.Kind, f.ReplyTo, f.Mentions = "TEXT", "", nil
	return newLine(f)
}

// parseHistory skips damaged lines. It reports whether the text is a history file.
func parseHistory(text []byte) (lines []*line, ok bool) {
	first, rest, _ := bytes.Cut(bytes.TrimSpace(text), []byte("\n"))
	var version struct{ History int }
	if json.Unmarshal(first, &version) != nil || version.History != 1 {
		return nil, false
	}
	for text := range bytes.Lines(rest) {
		if l := parseLine(bytes.Clone(bytes.TrimSpace(text))); l != nil {
			lines = append(lines, l)
		}
	}
	return lines, true
}

func formatHistory(lines []*line) []byte {
	text := append(make([]byte, 0, len(firstLine)+sizeOf(lines)), firstLine...)
	for _, l := range lines {
		text = append(append(text, l.text...), '\n')
	}
	return text
}

// sorted returns each message once, oldest first. An imported amendment has the time of its target.
func sorted(lines []*line) []*line {
	seen := make(map[identity]bool, len(lines))
	lines = slices.DeleteFunc(slices.Clone(lines), func(l *line) bool {
		id := l.identity()
		repeated := seen[id]
		seen[id] = true
		return repeated
	})
	rank := map[bool]int{true: 1}
	slices.SortStableFunc(lines, func(a, b *line) int {
		if a.Time != b.Time {
			return cmp.Compare(a.Time, b.Time)
		}
		return rank[a.amends()] - rank[b.amends()]
	})
	return lines
}

// split cuts lines into runs of at most limit bytes.
func split(lines []*line, limit int) (runs [][]*line) {
	size := limit
	for _, l := range lines {
		if size += l.size(); size > limit {
			runs, size = append(runs, nil), l.size()
		}
		runs[len(runs)-1] = append(runs[len(runs)-1], l)
	}
	return runs
}

func sizeOf(lines []*line) (size int) {
	for _, l := range lines {
		size += l.size()
	}
	return size
}

func countMessages(lines []*line) (n int) {
	for _, l := range lines {
		if l.Note == "" {
			n++
		}
	}
	return n
}

// lines is stored as an array of the lines' own JSON.
type lines []*line

func (ls lines) MarshalJSON() ([]byte, error) { return ls.array(), nil }

func (ls lines) array() []byte {
	texts := make([][]byte, len(ls))
	for i, l := range ls {
		texts[i] = l.text
	}
	return slices.Concat([]byte("["), bytes.Join(texts, []byte(",")), []byte("]"))
}

func (ls *lines) UnmarshalJSON(text []byte) error {
	var texts []json.RawMessage
	err := json.Unmarshal(text, &texts)
	for _, text := range texts {
		if l := parseLine(text); l != nil {
			*ls = append(*ls, l)
		}
	}
	return err
}
