package talk

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/apps/chat/plain"
)

// The terminal keeps the same rules as the SDK's model. sdk/conformance/chats/README.md has the format.
// These are the commands, with their arguments:
//
//   - chat (with): begins a scenario, with an empty model at time 0.
//   - message (id, from, order, time, a content; optional protection, replaces, removedBy, backend (from
//     device 0), lifetime (seconds) with optional setAt (a time)): a message arrives.
//   - page (the indented message lines below it): a page of the server's history arrives.
//   - queue (id, text or timer): the user sends a text or a timer.
//   - lifetime (id): prints the lifetime that a queued message carries.
//   - sent; refused (id, order, time, optional protection; id): the server answers.
//   - receipt (by; optional delivered, read, undelivered=FIRST-LAST): a receipt arrives.
//   - listed (order, unread; optional as in receipt): the conversation list has this chat.
//   - readability (id, user, readable): a recipient reports whether it can decrypt.
//   - read: the user reads the chat.
//   - clock (time): the server's clock advances.
//   - show (optional id): prints the messages and the unread count, or only the first message with that id.
//   - votes (id): prints a poll's options with their voters, sorted; a model without polls skips it.
//
// A content is text, timer (seconds), or target with edit, reaction or delete=true. A message with
// protection=unreadable has none.
//
// show prints ID FROM: TEXT, where the text may be (deleted), (unreadable) or (timer SECONDS). Then follow,
// where they apply: [edited], [downgraded] or [unverified], [USER EMOJI] for each reaction by user, and the
// tick of the user's own message. It leaves out an app's own notices, such as that of an ignored edit. The
// id of a timer that the model has adopted is shown as "adopted".
func TestScenarios(t *testing.T) {
	files, _ := filepath.Glob("../../../sdk/conformance/chats/*.txt")
	if len(files) == 0 {
		t.Fatal("no scenarios")
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			runScenarios(t, string(text), false)
			// A compaction drops what came from the server's history and list.
			if !strings.Contains(string(text), "\npage\n") {
				t.Run("compacted", func(t *testing.T) { runScenarios(t, string(text), true) })
			}
		})
	}
}

func runScenarios(t *testing.T, text string, compact bool) {
	var p player
	for _, s := range parseScenarios(text) {
		if s.verb == "votes" {
			continue // the terminal shows a poll as a text with reactions
		}
		if got := p.run(t, s); got != s.want {
			t.Errorf("line %d: got\n%swant\n%s", s.line, got, s.want)
		}
		if compact {
			p.restart(p.model.Events())
		}
	}
}

// statement is a command of a scenario, with its expected output.
type statement struct {
	line       int
	verb, want string
	args       arguments
	page       []arguments
}

type arguments map[string]string

var argument = regexp.MustCompile(`(\w+)=("(?:[^"\\]|\\.)*"|\S+)`)

func parseScenarios(text string) (all []*statement) {
	var last *statement
	inOutput := false
	for i, line := range strings.Split(text, "\n") {
		switch {
		case line == "" || line == "----":
			inOutput = line != ""
		case inOutput:
			last.want += line + "\n"
		case line[0] == ' ':
			last.page = append(last.page, parseArguments(line))
		case line[0] != '#':
			last = &statement{line: i + 1, verb: strings.Fields(line)[0], args: parseArguments(line)}
			all = append(all, last)
		}
	}
	return all
}

func parseArguments(line string) arguments {
	args := arguments{}
	for _, match := range argument.FindAllStringSubmatch(line, -1) {
		args[match[1]] = match[2]
		if text, err := strconv.Unquote(match[2]); err == nil {
			args[match[1]] = text
		}
	}
	return args
}

func (a arguments) number(name string) uint64 {
	n, _ := strconv.ParseUint(a[name], 10, 64) // 0 if it is absent
	return n
}

func (a arguments) seconds() int { return int(a.number("time")) }

func (a arguments) message(peer string) Arrived {
	b := Body{Text: plain.Text(a["text"] + a["edit"] + a["reaction"]), ReplyTo: a["target"]}
	for name, kind := range map[string]string{"edit": KindEdit, "reaction": KindReaction, "delete": KindDeletion} {
		if _, ok := a[name]; ok {
			b.Kind = kind
		}
	}
	if a["timer"] != "" {
		b = TimerBody(uint32(a.number("timer")))
	}
	b.Protection, b.RemovedBy = Protection(a["protection"]), plain.Text(a["removedBy"])
	b.ByAdmin = b.Protection == Encrypted && b.RemovedBy != ""
	if b.Protection == Unreadable {
		b.Kind = "placeholder"
	}
	if b.Lifetime.Seconds = uint32(a.number("lifetime")); a["setAt"] != "" {
		b.Lifetime.SetAt = hlc(int(a.number("setAt")))
	}
	device := uint32(1)
	if a["backend"] != "" {
		device = 0
	}
	return Arrived{Conversation: peer, ID: a["id"], From: a["from"], Device: device, Order: a.number("order"), Time: hlc(a.seconds()), Body: b}
}

func (a arguments) receipt(peer, by string) Receipt {
	r := Receipt{Conversation: peer, By: by, Delivered: a.number("delivered"), ReadUpTo: a.number("read")}
	var lost Range
	if _, err := fmt.Sscanf(a["undelivered"], "%d-%d", &lost.First, &lost.Last); err == nil {
		r.Undelivered = []Range{lost}
	}
	return r
}

// player runs one conversation of the user "me".
type player struct {
	model   *Model
	peer    string
	now     int
	carried map[string]Lifetime // the Lifetime that each queued message carries, by message id
	saved   []Event             // as in the history file
}

func (p *player) step(e Event) {
	for _, f := range p.model.Step(e) {
		switch f := f.(type) {
		case Save:
			p.saved = append(p.saved, f.Event)
		case Purge:
			defer func() { p.saved = p.model.Events() }()
		}
	}
}

func (p *player) restart(history []Event) {
	p.model, p.saved = New("me"), history
	for _, e := range history {
		p.model.Step(e)
	}
}

func (p *player) run(t *testing.T, s *statement) (output string) {
	switch a := s.args; s.verb {
	case "chat":
		*p = player{model: New("me"), peer: a["with"], carried: map[string]Lifetime{}}
	case "message":
		p.step(a.message(p.peer))
	case "page":
		page := Paged{Conversation: p.peer}
		for _, entry := range s.page {
			page.Messages = append(page.Messages, entry.message(p.peer))
		}
		p.step(page)
	case "queue":
		p.queue(a)
	case "lifetime":
		return describeLifetime(p.carried[a["id"]])
	case "sent":
		p.step(Settled{Conversation: p.peer, ID: a["id"], Order: a.number("order"), Time: hlc(a.seconds()),
			Protection: Protection(a["protection"]), Lifetime: p.carried[a["id"]]})
	case "refused":
		p.step(Settled{Conversation: p.peer, ID: a["id"], Refusal: "refused"})
	case "receipt":
		p.step(a.receipt(p.peer, a["by"]))
	case "listed":
		p.step(Listed{Conversation: p.peer, Order: a.number("order"), Unread: int(a.number("unread")), Receipt: a.receipt(p.peer, p.peer)})
	case "readability":
		p.step(Readability{Conversation: p.peer, ID: a["id"], Users: []string{a["user"]}, Readable: a["readable"] == "true"})
	case "read":
		p.model.Read(p.peer)
	case "clock":
		p.now = a.seconds()
		p.step(Aged{at(p.now)})
	case "show":
		return p.show(a["id"])
	default:
		t.Fatalf("line %d: unknown command %q", s.line, s.verb)
	}
	return ""
}

func (p *player) queue(a arguments) {
	if a["timer"] != "" {
		p.step(Composed{Conversation: p.peer, ID: a["id"], Body: TimerBody(uint32(a.number("timer"))), At: at(p.now)})
		return
	}
	p.step(Submitted{Conversation: p.peer, ID: a["id"], Text: a["text"], At: at(p.now)})
	p.carried[a["id"]] = p.model.Conversation(p.peer).NextLifetime(a["id"])
}

func describeLifetime(l Lifetime) string {
	if l.SetAt == 0 {
		return fmt.Sprintf("%d seconds\n", l.Seconds)
	}
	return fmt.Sprintf("%d seconds, set at %d\n", l.Seconds, (l.SetAt-hlc(0))>>16/1000)
}

func (p *player) show(id string) string {
	var out strings.Builder
	c := p.model.at(p.peer)
	for _, l := range slices.Concat(c.Lines, c.Pending) {
		if l.ID == id {
			return describeLine(c, l)
		}
		if !strings.HasPrefix(l.Body.Kind, "ignored ") {
			out.WriteString(describeLine(c, l))
		}
	}
	return fmt.Sprintf("%sunread %d\n", &out, c.Unread("me"))
}

var scenarioTicks = map[State]string{
	WaitsHere: "waiting", Failed: "failed", Sent: "sent", Delivered: "delivered", Seen: "read",
	Expired: "undelivered", Undecryptable: "unreadable", Unconfirmed: "unconfirmed",
}

func describeLine(c *Conversation, l *Line) string {
	text := strings.ReplaceAll(string(l.Body.Text), "\n", `\n`)
	switch {
	case l.Body.Kind == KindDeleted:
		text = "(deleted)"
	case l.Body.Kind == KindTimer:
		text = fmt.Sprintf("(timer %.0f)", l.Body.Timer().Seconds())
	case l.Body.Protection == Unreadable:
		text = "(unreadable)"
	}

	if l.Edited != 0 {
		text += " [edited]"
	}
	if l.Body.Warning() != "" {
		text += fmt.Sprintf(" [%s]", l.Body.Protection)
	}
	byUser := func(a, b Reaction) int { return strings.Compare(a.User, b.User) }
	for _, r := range slices.SortedFunc(slices.Values(l.Reactions), byUser) {
		if r.Emoji != "" {
			text += fmt.Sprintf(" [%s %s]", r.User, r.Emoji)
		}
	}
	if l.From == "me" {
		text += fmt.Sprintf(" [%s]", scenarioTicks[c.State(l, "me")])
	}
	id := l.ID
	if strings.HasPrefix(id, "00000000-0000-8000-") {
		id = "adopted"
	}
	return fmt.Sprintf("%s %s: %s\n", id, l.From, text)
}
