//go:build linux

package clients

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// agent is a child process through which the test uses a third-party WebSocket library.
type agent struct {
	t     *testing.T
	name  string
	stdin io.WriteCloser

	mu      sync.Mutex // guards what follows
	calls   int
	opened  int
	answers map[int]chan httpAnswer
	devices map[string]*device
}

type httpAnswer struct {
	Status int    `json:"status"`
	Body   string `json:"body"`
}

// The two libraries.

func nodeAgent(t *testing.T) *agent {
	return startAgent(t, "ws (npm)", "node", harness.NodeProject(t, "e2e/agents")+"/ws.mjs")
}

func pythonAgent(t *testing.T) *agent {
	requireWebsockets(t)
	return startAgent(t, "websockets (Python)", systemPython, harness.Path("e2e/agents/websockets_agent.py"))
}

// Debian's packages belong to the system's Python, whatever else is in PATH.
const systemPython = "/usr/bin/python3"

func requireWebsockets(t *testing.T) {
	t.Helper()
	if err := exec.Command(systemPython, "-c", "import websockets").Run(); err != nil {
		t.Fatal("Python's websockets is missing: apt-get install python3-websockets")
	}
}

func startAgent(t *testing.T, name string, command ...string) *agent {
	t.Helper()
	cmd := exec.Command(command[0], command[1:]...)
	stdin, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	stderr, err := os.Create(filepath.Join(t.TempDir(), "stderr.log"))
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stderr = stderr
	if err := cmd.Start(); err != nil {
		t.Fatalf("start %s: %v", name, err)
	}
	a := &agent{t: t, name: name, stdin: stdin, answers: map[int]chan httpAnswer{}, devices: map[string]*device{}}
	read := make(chan struct{})
	go func() {
		defer close(read)
		a.listen(stdout)
	}()
	t.Cleanup(func() {
		stdin.Close() // both agents exit at the end of their input
		<-read
		if err := cmd.Wait(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if text, _ := os.ReadFile(stderr.Name()); t.Failed() && len(text) > 0 {
			t.Logf("%s stderr:\n%s", name, text)
		}
		stderr.Close()
	})
	return a
}

// listen dispatches the process's output to devices and pending HTTP calls.
func (a *agent) listen(stdout io.Reader) {
	lines := bufio.NewScanner(stdout)
	lines.Buffer(nil, 4<<20)
	for lines.Scan() {
		var out struct {
			Conn     string `json:"conn"`
			Event    string `json:"event"`
			Protocol string `json:"protocol"`
			Data     string `json:"data"`
			Binary   bool   `json:"binary"`
			Code     int    `json:"code"`
			Reason   string `json:"reason"`
			Call     int    `json:"call"`
			httpAnswer
		}
		if err := json.Unmarshal(lines.Bytes(), &out); err != nil {
			a.t.Errorf("%s printed %q: %v", a.name, lines.Text(), err)
			continue
		}
		a.mu.Lock()
		d, answer := a.devices[out.Conn], a.answers[out.Call]
		a.mu.Unlock()
		switch out.Event {
		case "open":
			d.opened(out.Conn, out.Protocol)
		case "message":
			d.received(out.Conn, out.Data, out.Binary)
		case "close":
			d.closed(out.Conn, out.Code, out.Reason)
		default:
			answer <- out.httpAnswer
		}
	}
}

// tell gives the process a command.
func (a *agent) tell(command map[string]any) {
	a.t.Helper()
	line, err := json.Marshal(command)
	if err != nil {
		a.t.Fatal(err)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, err := a.stdin.Write(append(line, '\n')); err != nil {
		a.t.Fatalf("%s: %v", a.name, err)
	}
}

// http lets the agent make a REST call and decodes the answer into out.
func (a *agent) http(wantStatus int, method, url, token string, body, out any) {
	a.t.Helper()
	text := ""
	if body != nil {
		b, err := json.Marshal(body)
		if err != nil {
			a.t.Fatal(err)
		}
		text = string(b)
	}
	answer := make(chan httpAnswer, 1)
	a.mu.Lock()
	a.calls++
	call := a.calls
	a.answers[call] = answer
	a.mu.Unlock()
	a.tell(map[string]any{"do": "http", "call": call, "method": method, "url": url, "token": token, "body": text})
	select {
	case got := <-answer:
		if got.Status != wantStatus {
			a.t.Fatalf("%s: %s %s: status %d, want %d: %s", a.name, method, url, got.Status, wantStatus, got.Body)
		}
		if out != nil {
			if err := json.Unmarshal([]byte(got.Body), out); err != nil {
				a.t.Fatalf("%s: %s %s answered %q: %v", a.name, method, url, got.Body, err)
			}
		}
	case <-time.After(harness.WaitTimeout):
		a.t.Fatalf("%s: %s %s: no answer", a.name, method, url)
	}
}

// device is one device of a user, with at most one connection at a time.
type device struct {
	agent *agent
	user  string
	n     uint32
	token string

	mu       sync.Mutex // guards what follows
	changed  chan struct{}
	conn     string // the current connection, for the agent
	protocol string
	open     bool
	code     int
	reason   string
	inbox    []harness.Frame
	trace    []string
	ref      int
	stored   uint64 // what hello.acked says
	highest  uint64 // highest seq received
}

func (d *device) String() string { return fmt.Sprintf("%s/%d", d.user, d.n) }

// login links a new device of an existing user.
func (a *agent) login(s *harness.Server, user, password, name string) *device {
	a.t.Helper()
	var answer struct {
		User      string `json:"user"`
		Device    uint32 `json:"device"`
		Token     string `json:"token"`
		ExpiresAt string `json:"expiresAt"`
	}
	a.http(201, "POST", s.URL("/v1/devices"), "", map[string]any{"user": user, "password": password, "deviceName": name}, &answer)
	if answer.User != user || answer.Device == 0 || answer.Token == "" {
		a.t.Fatalf("login of %s answered %+v", user, answer)
	}
	if _, err := time.Parse(time.RFC3339Nano, answer.ExpiresAt); err != nil {
		a.t.Fatalf("login: expiresAt: %v", err)
	}
	d := &device{agent: a, user: user, n: answer.Device, token: answer.Token, changed: make(chan struct{})}
	return d
}

// twin returns a second client for the same device, as if its token had been copied.
func (d *device) twin() *device {
	return &device{agent: d.agent, user: d.user, n: d.n, token: d.token, changed: make(chan struct{})}
}

// notifyLocked wakes whoever waits for a change.
func (d *device) notifyLocked() {
	close(d.changed)
	d.changed = make(chan struct{})
}

func (d *device) note(format string, args ...any) {
	d.trace = append(d.trace, fmt.Sprintf(format, args...))
}

// opened, received and closed handle the agent's events for a connection. Events of an earlier
// connection are ignored.

func (d *device) opened(conn, protocol string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if conn != d.conn {
		return
	}
	d.open, d.protocol = true, protocol
	d.note("open %s", protocol)
	d.notifyLocked()
}

func (d *device) received(conn, message string, binary bool) {
	frames, err := harness.ParseFrames(message)
	d.mu.Lock()
	defer d.mu.Unlock()
	if conn != d.conn {
		return
	}
	if err != nil || binary {
		d.agent.t.Errorf("%s got %q (binary %v): %v", d, message, binary, err)
	}
	for _, f := range frames {
		d.note("< %s", f.Text)
		d.highest = max(d.highest, f.Seq())
	}
	d.inbox = append(d.inbox, frames...)
	d.notifyLocked()
}

func (d *device) closed(conn string, code int, reason string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if conn != d.conn {
		return
	}
	d.open, d.code, d.reason = false, code, reason
	d.note("closed %d %s", code, reason)
	d.notifyLocked()
}

// until waits until ready, called with mu held, is satisfied.
func (d *device) until(what string, ready func() bool) {
	d.agent.t.Helper()
	deadline := time.After(harness.WaitTimeout)
	d.mu.Lock()
	for !ready() {
		changed := d.changed
		d.mu.Unlock()
		select {
		case <-changed:
		case <-deadline:
			d.fail("timed out waiting for %s", what)
		}
		d.mu.Lock()
	}
	d.mu.Unlock()
}

// fail ends the test and shows the frames that this device sent and received.
func (d *device) fail(format string, args ...any) {
	d.agent.t.Helper()
	d.mu.Lock()
	trace := d.trace
	if len(trace) > 40 {
		trace = trace[len(trace)-40:]
	}
	text := strings.Join(trace, "\n  ")
	d.mu.Unlock()
	d.agent.t.Fatalf("%s by %s: %s\n  %s", d, d.agent.name, fmt.Sprintf(format, args...), text)
}

// dial opens a connection without sending hello.
func (d *device) dial(s *harness.Server, protocols ...string) {
	d.agent.t.Helper()
	d.agent.mu.Lock()
	d.agent.opened++
	name := fmt.Sprintf("%s#%d", d, d.agent.opened)
	d.agent.devices[name] = d
	d.agent.mu.Unlock()
	d.mu.Lock()
	d.conn, d.open, d.code, d.inbox = name, false, 0, nil
	d.mu.Unlock()
	d.agent.tell(map[string]any{"do": "open", "conn": name, "url": s.WS(), "protocols": protocols})
	d.until("the connection to open", func() bool { return d.open || d.code != 0 })
}

// connect opens a connection, sends hello and returns the welcome.
func (d *device) connect(s *harness.Server) *harness.WelcomeFrame {
	d.agent.t.Helper()
	d.dial(s, "rookery.v1.json")
	d.say(harness.HelloText(d.token, d.stored))
	f := d.expect("welcome", func(f *harness.Frame) bool { return f.Welcome != nil })
	if w := f.Welcome; w.User != d.user || w.Device != d.n || f.Ref != 1 {
		d.fail("welcome is not for this device: %s", f.Text)
	}
	return f.Welcome
}

// say writes one text message.
func (d *device) say(text string) {
	d.mu.Lock()
	d.note("> %s", text)
	name := d.conn
	d.mu.Unlock()
	d.agent.tell(map[string]any{"do": "text", "conn": name, "data": text})
}

// close closes the connection from this side.
func (d *device) close() {
	d.agent.t.Helper()
	d.mu.Lock()
	name := d.conn
	d.mu.Unlock()
	d.agent.tell(map[string]any{"do": "close", "conn": name})
	d.until("the connection to close", func() bool { return !d.open })
}

// expectClose waits for the server to close with the code.
func (d *device) expectClose(code int) {
	d.agent.t.Helper()
	d.until(fmt.Sprintf("close %d", code), func() bool { return !d.open && d.code != 0 })
	if d.code != code {
		d.fail("closed with %d %s, want %d", d.code, d.reason, code)
	}
}

// expect takes the first frame that matches out of the inbox, waiting for it.
func (d *device) expect(what string, match func(*harness.Frame) bool) harness.Frame {
	d.agent.t.Helper()
	var found harness.Frame
	lost := false
	d.until(what, func() bool {
		for i := range d.inbox {
			if match(&d.inbox[i]) {
				found = d.inbox[i]
				d.inbox = append(d.inbox[:i:i], d.inbox[i+1:]...)
				return true
			}
		}
		lost = !d.open
		return lost
	})
	if lost {
		d.fail("the connection closed with %d %s before %s", d.code, d.reason, what)
	}
	return found
}

// next takes the first deliver out of the inbox.
func (d *device) next() *harness.DeliverFrame {
	d.agent.t.Helper()
	return d.expect("a deliver", func(f *harness.Frame) bool { return f.Deliver != nil }).Deliver
}

// nextRef is a ref that this device has not used.
func (d *device) nextRef() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ref++
	return d.ref + 1 // 1 is hello's
}

// answer waits for the frame with the ref.
func (d *device) answer(ref int) harness.Frame {
	d.agent.t.Helper()
	return d.expect(fmt.Sprintf("the answer to ref %d", ref), func(f *harness.Frame) bool { return int(f.Ref) == ref })
}

// send sends and waits for sent.
func (d *device) send(id, to, text string) *harness.SentFrame {
	d.agent.t.Helper()
	ref := d.nextRef()
	d.say(harness.SendText(ref, id, to, text))
	f := d.answer(ref)
	if f.Sent == nil || f.Sent.ID != id || f.Sent.Conversation.User != to || f.Sent.Order == 0 || f.Sent.Time == 0 {
		d.fail("send %s to %s was answered %s", id, to, f.Text)
	}
	return f.Sent
}

// refused sends a frame and waits for its error.
func (d *device) refused(ref int, text, code, reason string) *harness.ErrorFrame {
	d.agent.t.Helper()
	d.say(text)
	f := d.answer(ref)
	if f.Error == nil || f.Error.Code != code || f.Error.Reason != reason || f.Error.Message == "" {
		d.fail("want error %s %s, got %s", code, reason, f.Text)
	}
	return f.Error
}

// ack acknowledges everything up to seq.
func (d *device) ack(seq uint64) {
	d.stored = seq
	d.say(harness.AckText(0, seq))
}

// barrier sends a ping and waits for the pong, so that all earlier frames have arrived.
func (d *device) barrier() {
	d.agent.t.Helper()
	ref := d.nextRef()
	d.say(fmt.Sprintf(`{"ref":%d,"ping":{}}`, ref))
	if f := d.answer(ref); f.Pong == nil {
		d.fail("ping was answered %s", f.Text)
	}
}

// drained waits for drained and returns its seq.
func (d *device) drained() uint64 {
	d.agent.t.Helper()
	return d.expect("drained", func(f *harness.Frame) bool { return f.Drained != nil }).Drained.Seq
}

// catchUp discards and acks everything received so far.
func (d *device) catchUp() {
	d.agent.t.Helper()
	d.barrier()
	d.mu.Lock()
	d.inbox = nil
	highest := d.highest
	d.mu.Unlock()
	if highest > d.stored {
		d.ack(highest)
	}
}

// nothing fails the test if, after a barrier, the inbox holds a matching frame.
func (d *device) nothing(what string, match func(*harness.Frame) bool) {
	d.agent.t.Helper()
	d.barrier()
	d.mu.Lock()
	for i := range d.inbox {
		if match(&d.inbox[i]) {
			text := d.inbox[i].Text
			d.mu.Unlock()
			d.fail("%s: got %s", what, text)
		}
	}
	d.mu.Unlock()
}

// receipt waits for a receipt at or past both marks.
func (d *device) receipt(peer string, delivered, read uint64) *harness.ReceiptFrame {
	d.agent.t.Helper()
	what := fmt.Sprintf("a receipt of %s: delivered %d, read %d", peer, delivered, read)
	return d.expect(what, func(f *harness.Frame) bool {
		r := f.Receipt
		return r != nil && r.Conversation.User == peer && r.By == peer && r.DeliveredUpTo >= delivered && r.ReadUpTo >= read
	}).Receipt
}
