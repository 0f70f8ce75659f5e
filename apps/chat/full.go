package chat

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"charm.land/bubbles/v2/key"
	"charm.land/bubbles/v2/textarea"
	tea "charm.land/bubbletea/v2"

	"github.com/rookery-im/rookery/apps/chat/screen"
	"github.com/rookery-im/rookery/apps/chat/talk"
)

// fullScreen is the full-screen mode, as a Bubble Tea model. Its Update is the loop
// that owns the controller.
type fullScreen struct {
	*controller
	out   *os.File
	in    *os.File
	input textarea.Model
	// held is text that was entered while no conversation was open. It is kept out of
	// the input, where it would spoil /to.
	held   string
	view   screen.View
	sticky bool       // only Esc closes the listing
	focus  talk.Focus // AtNewest if the terminal has the focus, or does not report focus
	until  time.Time  // when a normal notice expires; zero: at the next key
	drawn  tea.View
	at     time.Time // when it was drawn
}

// tick arrives once a second, for countdowns and expiry.
type tick time.Time

const (
	noticeShown = 8 * time.Second
	inputRows   = 6
)

func newFullScreen(k *controller, c *console, server string, signs screen.Signs) (*fullScreen, error) {
	out, ok := c.out.(*os.File)
	if !ok || c.file == nil {
		return nil, errors.New("full screen needs a terminal; use --line")
	}
	f := &fullScreen{controller: k, in: c.file, out: out, input: newInput(), focus: talk.AtNewest}
	_, host, _ := strings.Cut(server, "://")
	f.view = screen.View{Server: host, Signs: signs, Now: time.Now(), Width: 80, Height: 24}
	f.tell = func(s string) { f.notify(s, screen.Calm) }
	return f, nil
}

// newInput is the line being typed, without colours of its own.
func newInput() textarea.Model {
	in := textarea.New()
	in.SetStyles(textarea.Styles{})
	in.ShowLineNumbers = false
	in.SetVirtualCursor(false)
	in.SetPromptFunc(2, func(p textarea.PromptInfo) string {
		if p.LineNumber == 0 {
			return "> "
		}
		return "  "
	})
	in.KeyMap.InsertNewline = key.NewBinding(key.WithKeys("alt+enter", "shift+enter", "ctrl+j"))
	in.KeyMap.Paste = key.NewBinding() // it runs other programs; terminals paste by themselves
	in.DynamicHeight, in.MinHeight, in.MaxHeight = true, 1, inputRows
	in.MaxContentHeight, in.MaxWidth = 10_000, 0
	in.Focus()
	return in
}

// run fills the screen until the user leaves, or ctx ends.
func (f *fullScreen) run(ctx context.Context) error {
	p := tea.NewProgram(f, tea.WithContext(ctx), tea.WithoutSignalHandler(), tea.WithInput(f.in), tea.WithOutput(f.out))
	f.deliver = func(_ context.Context, n update) { p.Send(n) }
	f.rescue, f.showsLocks = p.Kill, true
	if f.greeting != "" {
		f.notify(f.greeting, screen.Urgent)
	}
	if all := f.model.List(); len(all) > 0 {
		f.open(all[0].Peer)
	} else if text := f.model.Draft(""); text != "" {
		f.hold(text)
	}
	f.receive()
	_, err := p.Run()
	if errors.Is(err, tea.ErrProgramKilled) && ctx.Err() != nil {
		err = nil // asked to end, from outside
	}
	f.flushKeys(keysWait)
	return errors.Join(err, f.close())
}

// Init starts the clock.
func (f *fullScreen) Init() tea.Cmd { return everySecond() }

func everySecond() tea.Cmd {
	return tea.Tick(time.Second, func(t time.Time) tea.Msg { return tick(t) })
}

// Update handles keys, updates and ticks.
func (f *fullScreen) Update(msg tea.Msg) (tea.Model, tea.Cmd) {
	var cmd tea.Cmd
	f.view.Now = time.Now()
	switch msg := msg.(type) {
	case update:
		f.show(f.take(msg))
		if msg.result != nil {
			f.showResult(msg.result)
		}
		if f.logout.done.Load() || f.logout.unlinked.Load() {
			cmd = tea.Quit
		}
		if n, ok := msg.event.(talk.Noted); ok && n.Conversation != f.model.Open {
			f.notify(n.Text, screen.Urgent)
		}
		if r := msg.transfer; r != nil && r.err != nil {
			f.notify(explain(r.err), screen.Urgent)
		}
	case tick:
		f.steps(talk.Ticked{At: f.view.Now})
		f.expire(f.view.Now)
		if !f.until.IsZero() && f.view.Now.After(f.until) {
			f.notify("", screen.Calm)
		}
		cmd = everySecond()
	case tea.WindowSizeMsg:
		f.resize(msg.Width, msg.Height)
	case tea.FocusMsg:
		f.focus = talk.AtNewest
	case tea.BlurMsg:
		f.focus = talk.Away
	case tea.KeyPressMsg:
		cmd = f.key(msg)
	default: // pasted text, above all
		cmd = f.edit(msg)
	}
	f.updateFocus()
	f.updateView()
	if c := f.model.Conversation(f.model.Open); c != nil && f.model.Link.State == talk.Online {
		f.loadAbove(c, f.view.At.Line, 2*max(1, f.view.Height), func() {})
	}
	return f, cmd
}

// updateView shows the transfers, and the messages' numbers while a command that takes
// one is being typed.
func (f *fullScreen) updateView() {
	word, _, _ := strings.Cut(f.input.Value(), " ")
	verb, isCommand := strings.CutPrefix(word, "/")
	f.view.Numbers = isCommand && talk.TakesNumber(verb)
	f.view.Transfers = nil
	for _, t := range f.transfers {
		f.view.Transfers = append(f.view.Transfers, t.Transfer)
	}
}

// updateFocus tells the model whether the user can see the newest line.
func (f *fullScreen) updateFocus() {
	sight := f.focus
	if f.view.At.Line != nil || f.view.Help == screen.Shown {
		sight = talk.Away
	}
	f.steps(talk.FocusChanged{Focus: sight})
}

// steps applies an event and shows any error.
func (f *fullScreen) steps(e talk.Event) {
	shown, err := f.step(e)
	if err != nil {
		f.notify(explain(err), screen.Urgent)
	}
	f.show(shown)
}

// show performs the effects that concern the screen.
func (f *fullScreen) show(effects []talk.Effect) {
	for _, e := range effects {
		if r, ok := e.(talk.Restore); ok && r.Conversation == f.model.Open {
			f.setInput(r.Text)
		}
	}
}

// showResult shows the outcome of a group command.
func (f *fullScreen) showResult(r *groupResult) {
	if r.open != "" {
		f.open(r.open)
	}
	if r.rows != nil {
		f.cover(r.rows)
		f.sticky = r.shownOnce
	}
	if r.retype != "" && f.input.Value() == "" {
		f.setInput(r.retype)
	}
	if r.err != nil {
		f.notify(explain(r.err), screen.Urgent)
	}
}

// cover shows a list in place of the conversation, or the help if rows is nil.
func (f *fullScreen) cover(rows []string) {
	f.view.Hidden = hiddenCommands(f.sdk.Status().Cannot)
	f.view.Help, f.view.HelpRow, f.view.Listing = screen.Shown, 0, rows
}

func (f *fullScreen) resize(width, height int) {
	f.view.Width, f.view.Height = width, height
	f.input.MaxHeight = max(1, min(inputRows, height/3))
	f.input.SetWidth(max(4, screen.InputWidth(width)))
}

// key handles a key press.
func (f *fullScreen) key(k tea.KeyPressMsg) tea.Cmd {
	if f.view.Urgency == screen.Urgent && f.model.Link.State != talk.Refused {
		f.notify("", screen.Calm)
	}
	name := k.String()
	if f.view.Help == screen.Shown {
		if name != "/" || f.sticky {
			return f.keyInHelp(name)
		}
		// A panel may name the command to type next. Without its slash, that would be sent as a message.
		f.keyInHelp("esc")
	}
	switch name {
	case "ctrl+c":
		return tea.Quit
	case "ctrl+z":
		return tea.Suspend
	case "ctrl+l":
		return tea.ClearScreen
	case "f1":
		f.cover(nil)
	case "esc":
		f.notify("", screen.Calm)
		f.view.At = screen.Position{}
	case "tab", "ctrl+n":
		f.next(1)
	case "shift+tab", "ctrl+p":
		f.next(-1)
	case "pgup":
		f.view.At = screen.Scroll(f.model, f.view, -screen.Page(f.view))
	case "pgdown":
		f.view.At = screen.Scroll(f.model, f.view, screen.Page(f.view))
	case "ctrl+t":
		f.runCommand(talk.Command{Name: "back"})
	case "enter":
		return f.enter()
	default:
		if name == "?" && f.input.Value() == "" {
			f.cover(nil)
			return nil
		}
		if name == "end" && f.view.At.Line != nil {
			f.view.At = screen.Position{}
			return nil
		}
		return f.edit(k)
	}
	return nil
}

func (f *fullScreen) keyInHelp(name string) tea.Cmd {
	most := max(0, len(screen.OverlayRows(f.view))-f.view.Height+1)
	switch name {
	case "ctrl+c":
		return tea.Quit
	case "pgdown", "down", "space":
		f.view.HelpRow = min(most, f.view.HelpRow+max(1, f.view.Height/2))
	case "pgup", "up":
		f.view.HelpRow = max(0, f.view.HelpRow-max(1, f.view.Height/2))
	default:
		if !f.sticky || name == "esc" {
			f.view.Help, f.sticky = screen.Hidden, false
		}
	}
	return nil
}

// edit passes a message to the input field.
func (f *fullScreen) edit(msg tea.Msg) tea.Cmd {
	var cmd tea.Cmd
	f.input, cmd = f.input.Update(msg)
	f.updateDraft()
	return cmd
}

// setInput replaces what is typed.
func (f *fullScreen) setInput(text string) {
	f.input.SetValue(text)
	f.input.MoveToEnd()
	f.updateDraft()
}

// updateDraft tells the model what is typed, including held text. The model saves that in the
// history, so it never gets a recovery key.
func (f *fullScreen) updateDraft() {
	text := f.input.Value()
	if talk.MayHoldKey(text) {
		text = ""
	}
	f.steps(talk.Typed{Text: joinLines(f.held, text), At: f.view.Now})
}

// hold empties the input, and keeps text as the draft of the next conversation that opens.
func (f *fullScreen) hold(text string) {
	f.held = joinLines(f.held, text)
	f.setInput("")
	f.notify("no recipient: type /to bob, and your text comes back", screen.Urgent)
}

func joinLines(a, b string) string {
	if a == "" || b == "" {
		return a + b
	}
	return a + "\n" + b
}

// open switches to a conversation and restores its draft.
func (f *fullScreen) open(peer string) {
	if peer == f.model.Open {
		return
	}
	f.steps(talk.Opened{Conversation: peer, At: f.view.Now})
	f.view.At = screen.Position{}
	if f.held != "" { // the model has moved it to this conversation's draft
		f.held = ""
		f.notify("not sent yet: Enter sends your text", screen.Calm)
	}
	f.setInput(f.model.Draft(peer))
}

// next switches to a neighbouring conversation in the list.
func (f *fullScreen) next(by int) {
	all := f.model.List()
	if len(all) == 0 {
		f.notify("nobody to talk with yet: /to bob", screen.Calm)
		return
	}
	i := slices.IndexFunc(all, func(c *talk.Conversation) bool { return c.Peer == f.model.Open })
	if i < 0 && by < 0 {
		i = 0
	}
	f.open(all[(i+by+len(all))%len(all)].Peer)
}

// enter sends the input or runs it as a command. Text that fails stays in the input.
func (f *fullScreen) enter() tea.Cmd {
	text := f.input.Value()
	if strings.TrimSpace(text) == "" {
		return nil
	}
	c, err := talk.Parse(text)
	if err == nil {
		c.To, err = f.model.Resolve(c.To)
	}
	if err != nil {
		f.notify(err.Error(), screen.Urgent)
		return nil
	}
	switch c.Name {
	case "quit":
		f.setInput("")
		return tea.Quit
	case "help":
		f.setInput("")
		f.cover(nil)
	case "":
		f.say(c.Text)
	case "send", "doc", "save", "reply", "react", "edit": // their text stays if they fail
		if f.runCommand(c) {
			f.setInput("")
		}
		if c.Name == "reply" {
			f.view.At = screen.Position{}
		}
	default:
		f.setInput("") // a failed command is quicker to retype than to delete
		f.runCommand(c)
	}
	return nil
}

func (f *fullScreen) say(text string) {
	if f.model.Open == "" {
		f.hold(text)
		return
	}
	shown, err := f.controller.say(f.model.Open, text, f.view.Now)
	if err != nil {
		f.notify(explain(err), screen.Urgent)
		return
	}
	f.setInput("")
	f.view.At = screen.Position{}
	f.show(shown)
}

// runCommand runs a command, and reports whether it worked.
func (f *fullScreen) runCommand(c talk.Command) bool {
	switch c.Name {
	case "to":
		f.open(c.To)
		return true
	case "history", "more":
		f.notify("PgUp shows earlier messages", screen.Calm)
		return true
	case "list":
		f.notify("numbers show while you type /reply, /react, /edit, /delete, /save or /resend", screen.Calm)
		return true
	case "who":
		if c.To == "" {
			c.To = f.model.Open
		}
	}
	shown, err := f.command(c, f.view.Now)
	if err != nil {
		f.notify(explain(err), screen.Urgent)
	}
	f.show(shown)
	return err == nil
}

// notify shows a line at the foot; an urgent one stays until the next key.
func (f *fullScreen) notify(s string, u screen.Urgency) {
	f.view.Notice, f.view.Urgency, f.until = s, u, time.Time{}
	if s != "" && u == screen.Calm {
		f.until = time.Now().Add(noticeShown)
	}
}

// drawEvery limits redraws while the backlog arrives.
const drawEvery = 50 * time.Millisecond

// View is the screen. Bubble Tea asks for it after each message.
func (f *fullScreen) View() tea.View {
	if f.model.Link.State == talk.CatchingUp && f.view.Now.Sub(f.at) < drawEvery {
		return f.drawn // Drained changes the state, so the last one is drawn
	}
	f.drawn, f.at = f.draw(), f.view.Now
	return f.drawn
}

// draw draws it.
func (f *fullScreen) draw() tea.View {
	v := f.view
	v.Input = strings.Split(f.input.View(), "\n")
	if c := f.input.Cursor(); c != nil {
		v.CursorX, v.CursorY = c.X, c.Y
	}
	if l := f.model.Link; l.State == talk.Refused && v.Notice == "" {
		v.Notice, v.Urgency = l.Why+": "+l.Advice, screen.Urgent
	}
	frame := screen.Render(f.model, v)
	out := tea.NewView(frame.String())
	out.AltScreen, out.ReportFocus = true, true
	out.WindowTitle = title(f.model)
	if frame.CursorY >= 0 {
		out.Cursor = tea.NewCursor(frame.CursorX, frame.CursorY)
	}
	return out
}

// title says in the window's title how much is unread.
func title(m *talk.Model) string {
	unread := 0
	for _, c := range m.List() {
		unread += c.Unread(m.Me)
	}
	if unread == 0 {
		return "Rookery"
	}
	return fmt.Sprintf("(%d) Rookery", unread)
}
