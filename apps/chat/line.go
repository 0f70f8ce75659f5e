package chat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/apps/chat/plain"
	"github.com/rookery-im/rookery/apps/chat/screen"
	"github.com/rookery-im/rookery/apps/chat/talk"
)

// lineMode prints one line per event, and reads one command or message per line. It
// works in a pipe.
type lineMode struct {
	*controller
	console *console
	signs   screen.Signs
	stay    bool // go on when the input ends
	server  string
	wait    time.Duration // otherwise, how long to wait for unsent messages
	refused int           // lines of this run
	delayed bool          // a line of this run has had to wait
	drained bool          // the backlog from the server has arrived
	told    talk.Link
	oldest  map[string]*talk.Line // the first line that /history or /more printed last, by conversation
	draftAt time.Time             // when a draft was last printed
}

// errUnsent is returned if the input ended and messages are still unsent.
var errUnsent = errors.New("not everything was sent; unsent messages are kept, and will be sent when rookery chat runs again")

// run serves until ctx ends, or the input has ended and its messages are sent.
func (l *lineMode) run(ctx context.Context) error {
	l.model.ByLines, l.oldest = true, map[string]*talk.Line{}
	inbox := make(chan update)
	l.deliver = func(ctx context.Context, n update) {
		select {
		case inbox <- n:
		case <-ctx.Done():
		}
	}
	l.tell = func(s string) { l.print("* " + s) }
	l.tell(fmt.Sprintf("%s on %s", l.model.Me, l.server))
	if l.greeting != "" {
		l.tell(l.greeting)
	}
	if l.console.interactive() {
		l.showsLocks = true
		// A user at a terminal reads what is printed; a script sends /read.
		if _, err := l.step(talk.FocusChanged{Focus: talk.AtNewest}); err != nil {
			return err
		}
	}
	l.receive()
	err := l.loop(ctx, inbox, l.lines())
	if l.console.interactive() || errors.Is(err, errUnsent) {
		l.flushKeys(keysWait)
	} else {
		l.flushKeys(max(l.wait, keysWait))
	}
	return errors.Join(err, l.close())
}

// lines reads the input in a goroutine. It ends with the input; a read that
// never returns is given up with the process.
func (l *lineMode) lines() <-chan string {
	lines := make(chan string)
	go func() {
		defer close(lines)
		for {
			s, err := l.console.line(l.ctx)
			if err != nil {
				return
			}
			select {
			case lines <- s:
			case <-l.ctx.Done():
				return
			}
		}
	}()
	return lines
}

func (l *lineMode) loop(ctx context.Context, inbox <-chan update, lines <-chan string) error {
	var timeout <-chan time.Time // set once the input and the transfers have ended
	posts, seconds := l.postsDrained, time.Tick(time.Second)
	for {
		if lines == nil && len(l.transfers) == 0 {
			if !l.stay && l.settled() && posts == nil {
				return l.outcome()
			}
			if timeout == nil {
				timeout = time.After(l.wait)
			}
		}
		open := lines
		if !l.readyForInput() {
			open = nil
		}
		select {
		case <-ctx.Done():
			return nil
		case <-posts:
			posts = nil
		case <-seconds:
			l.expire(time.Now())
		case n := <-inbox:
			if err := l.react(n); err != nil || l.logout.done.Load() {
				return err
			}
		case s, more := <-open:
			if !more {
				lines = nil
				continue
			}
			quit, err := l.typed(s, time.Now())
			if err != nil {
				l.print("! " + explain(err))
				l.refused++
			}
			if quit && (l.console.interactive() || len(l.transfers) == 0) {
				return nil
			}
			if quit { // a script cannot know when its transfers end
				lines, l.stay = nil, false
			}
		case <-timeout:
			if l.stay {
				continue
			}
			return l.outcome()
		}
	}
}

// readyForInput reports whether to read the next line. A script gets the backlog
// first, and each line's result before the next line is read. A terminal waits only
// for group commands, which may change the open conversation. A script waits for
// transfers only if no more can start.
func (l *lineMode) readyForInput() bool {
	switch {
	case l.groupCalls > 0:
		return false
	case l.console.interactive():
		return true
	case len(l.transfers) >= transfersMost:
		return false
	case l.model.Link.State == talk.Offline:
		return true
	default:
		return l.drained && l.model.InFlight() == 0 && len(l.absences.checking) == 0
	}
}

// outcome returns an error unless every message was sent. What an earlier run has left waiting for an
// absent user does not count.
func (l *lineMode) outcome() error {
	switch {
	case l.model.Unsent() > l.model.Held(), l.delayed && l.model.Held() > 0:
		return errUnsent
	case l.refused > 0:
		return fmt.Errorf("refused: %d", l.refused)
	default:
		return nil
	}
}

// settled reports whether every message has a result or waits for an absent user, and the backlog is printed.
func (l *lineMode) settled() bool {
	return l.drained && l.model.Unsent() == l.model.Held() && len(l.absences.checking) == 0
}

// react applies an update and prints what changed.
func (l *lineMode) react(n update) error {
	for _, f := range l.take(n) {
		l.show(f)
	}
	if n.result != nil {
		return l.showResult(n.result)
	}
	if n.transfer != nil {
		l.showTransfer(n.transfer, time.Now())
	}
	switch e := n.event.(type) {
	case talk.Drained:
		l.drained = true
		l.expire(time.Now())
		l.link()
	case talk.LinkChanged:
		l.link()
		if e.Link.State == talk.Refused {
			return fmt.Errorf("%s: %s", e.Link.Why, e.Link.Advice)
		}
	case talk.IsBot:
		l.tell(e.User + " is a bot")
	case talk.Typing:
		if e.Draft != "" {
			l.showDraft(e)
		} else if e.On && l.model.Conversation(e.Conversation) != nil && l.console.interactive() {
			l.print("* " + e.From + " is typing" + screen.InGroup(l.model, e.Conversation))
		}
	case talk.Presence:
		if s := screen.Presence(l.model, e.User, time.Now()); s != "" && l.console.interactive() {
			l.print("* " + e.User + " is " + strings.Replace(s, "last seen", "away, last seen", 1))
		}
	}
	return nil
}

// showDraft prints the text so far of a message, at most once a second.
func (l *lineMode) showDraft(e talk.Typing) {
	if c := l.model.Conversation(e.Conversation); c != nil && e.On && !c.Knows(e.From, e.ID) && e.At.Sub(l.draftAt) >= time.Second {
		l.draftAt = e.At
		l.tell(e.From + " is writing" + screen.InGroup(l.model, e.Conversation) + ": " + string(e.Draft.OneLine()))
	}
}

// showResult prints the outcome of a group command.
func (l *lineMode) showResult(r *groupResult) error {
	for _, row := range r.rows {
		l.tell(string(plain.Clean(row).OneLine()))
	}
	if r.err != nil {
		l.print("! " + explain(r.err))
		l.refused++
	}
	if r.open == "" {
		return nil
	}
	l.tell("talking" + screen.InGroup(l.model, r.open))
	_, err := l.step(talk.Opened{Conversation: r.open, At: time.Now()})
	return err
}

// showTransfer prints a failure, or the progress bar at most once a second.
func (l *lineMode) showTransfer(r *transferReport, now time.Time) {
	if t := r.transfer; r.err != nil {
		l.print("! " + explain(r.err))
		l.refused++
	} else if !r.ended && now.Sub(t.printed) >= time.Second {
		t.printed = now
		l.tell(string(t.Bar()))
	}
}

// link prints the connection's state, if it changed.
func (l *lineMode) link() {
	now := l.model.Link
	if now.State == talk.CatchingUp || now.State == talk.Connecting || now.State == l.told.State && now.Why == l.told.Why {
		return
	}
	l.told = now
	l.print("* " + screen.Link(now, time.Now()))
}

func (l *lineMode) show(f talk.Effect) {
	switch f := f.(type) {
	case talk.Moved:
		switch {
		case f.State == talk.WaitsHere && l.model.Link.State != talk.Offline:
			return // sent, or not, in a moment
		case f.State == talk.Failed:
			l.refused++
		case f.State == talk.Waiting:
			l.delayed = true
		}
		l.warn(f.Line)
		l.print(screen.LineOf(l.model, f.Conversation, f.Line, l.signs, time.Now()))
	case talk.LockChanged:
		l.tell(string(l.model.Title(f.Conversation)) + ": " + l.signs.Encryption(f.Lock))
	case talk.ApprovalChanged:
		l.tell(f.Advice)
	case talk.Changed:
		l.print(screen.ChangeOf(l.model, f, time.Now()))
	case talk.LostChange:
		l.tell(string(screen.LostChangeOf(l.model, f)))
	case talk.Restore:
		l.print("* taken back: " + strings.ReplaceAll(string(plain.Clean(f.Text)), "\n", " / "))
	}
}

// warn prints a message's warning and mention as notes before it, so that its own line stays as scripts
// expect it.
func (l *lineMode) warn(line *talk.Line) {
	if l.model.MentionsMe(line) {
		l.tell("the next message mentions you")
	}
	if w := line.Body.Warning(); w != "" {
		l.tell("warning: the next message is " + w)
	}
}

// typed handles one line of input.
func (l *lineMode) typed(s string, now time.Time) (quit bool, err error) {
	if strings.TrimSpace(s) == "" {
		return false, nil
	}
	c, err := talk.ParseAddressed(s)
	if err != nil {
		return false, err
	}
	if c.To, err = l.model.Resolve(c.To); err != nil {
		return false, err
	}
	var shown []talk.Effect
	switch c.Name {
	case "":
		to := c.To
		if to == "" {
			to = l.model.Open
		}
		if to == "" {
			return false, errors.New("no recipient: type @bob hello, or /to bob first")
		}
		shown, err = l.say(to, c.Text, now)
	case "quit":
		return true, nil
	case "help":
		l.print("* a line goes to the user or group chosen with /to; @NAME LINE goes to NAME")
		for _, h := range talk.Help(hiddenCommands(l.sdk.Status().Cannot)...) {
			l.print("* " + h)
		}
	case "history", "list", "more":
		l.history(cmp.Or(c.To, l.model.Open), c.Name, now)
	default:
		if shown, err = l.command(c, now); err == nil && c.Name == "to" {
			l.print("* talking" + cmp.Or(screen.InGroup(l.model, c.To), " with "+c.To))
		}
	}
	for _, f := range shown {
		l.show(f)
	}
	return false, err
}

// history prints the last lines of a conversation, or for /more those before the ones that it printed.
func (l *lineMode) history(peer, verb string, now time.Time) {
	const most = 20
	l.expire(now)
	c := l.model.Conversation(peer)
	if c == nil {
		l.print("* nothing yet")
		return
	}
	if verb != "more" {
		delete(l.oldest, peer)
	}
	from := l.oldest[peer]
	l.loadAbove(c, from, most, func() {
		lines := c.Above(from)
		if lines = lines[max(0, len(lines)-most):]; len(lines) > 0 {
			l.oldest[peer] = lines[0]
		} else if l.sdk.Status().History && !c.Past.Complete() {
			l.tell("the server's history is unavailable; try again later")
		} else if verb == "more" {
			l.tell("nothing earlier")
		} else if len(c.Pending) == 0 {
			l.print("* nothing yet")
		}
		if from == nil {
			lines = slices.Concat(lines, c.Pending)
		}
		l.printLines(c, lines, verb != "history", now)
	})
}

func (l *lineMode) printLines(c *talk.Conversation, lines []*talk.Line, numbers bool, now time.Time) {
	for _, one := range lines {
		number := ""
		if numbers && one.Number > 0 {
			number = fmt.Sprintf("#%d ", one.Number)
		}
		l.warn(one)
		l.print("* " + number + screen.Day(one.Wall(), now) + " " + screen.LineOf(l.model, c, one, l.signs, now))
	}
}

// print writes one line.
func (l *lineMode) print(s string) {
	// A closed output also shows as the end of the input or as a signal.
	_, _ = io.WriteString(l.console.out, s+"\n")
}
