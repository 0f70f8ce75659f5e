//go:build linux

package clients

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// The programs in examples/ work as their README describes: Alice uses Python in a terminal, Bob
// uses a browser, and the server crashes in between.
func TestExamples(t *testing.T) {
	requireWebsockets(t)
	pages := httptest.NewServer(http.FileServer(http.Dir(harness.Path("examples/browser"))))
	defer pages.Close()
	s := harness.StartServer(t, "--cors-origin", pages.URL)

	script := harness.Path("examples/python/chat.py")
	home := t.TempDir() // where it keeps its device
	startAlice := func() *terminal {
		return startTerminal(t, home, systemPython, script, s.URL(""), "alice", harness.Password, "bob")
	}
	alice := startAlice()
	alice.shows("connected as device 1")
	query := url.Values{"server": {s.URL("")}, "user": {"bob"}, "password": {harness.Password}}
	bob := &tab{page: openPage(t, pages.URL+"/index.html?"+query.Encode())}
	bob.shows("connected as device 1")
	if forms := bob.page.eval(`[...document.forms].map((form) => form.id).join()`); forms != "send" {
		t.Errorf("the page has the forms %q, so a second user can log in and watch Bob's messages arrive", forms)
	}

	alice.types("hello from Python, ünïcödé included")
	bob.shows("alice: hello from Python, ünïcödé included")
	alice.shows("sent as 1")
	alice.shows("bob: delivered 1, read 0")
	bob.sends("alice", "hello from the browser, ünïcödé included")
	alice.shows("bob: hello from the browser, ünïcödé included")
	bob.shows("sent as 1")
	bob.shows("alice: delivered 1, read 0")

	s.Kill()
	for i := range 3 {
		alice.types(fmt.Sprintf("are you there %d", i))
		bob.sends("alice", fmt.Sprintf("where is everybody %d", i))
	}
	s.Restart()
	for i := range 3 {
		bob.shows(fmt.Sprintf("alice: are you there %d", i))
		alice.shows(fmt.Sprintf("bob: where is everybody %d", i))
	}
	alice.shows("bob: delivered 4, read 0")
	bob.shows("alice: delivered 4, read 0")
	for who, lines := range map[string][]string{"alice": alice.lines(), "bob": bob.lines()} {
		if n := strings.Count(strings.Join(lines, "\n"), ": hello from"); n != 1 {
			t.Errorf("%s was shown the first message %d times:\n%s", who, n, strings.Join(lines, "\n"))
		}
		inOrder(t, who, lines)
	}

	// Any user can send other kinds of message, and bytes that are not text or that control a terminal.
	carol := s.People(1, "carol")["carol/1"]
	for _, to := range []string{"alice", "bob"} {
		for _, kind := range []string{"CONTROL", "CUSTOM"} {
			s.ExpectStatus(200, "POST /v1/messages", carol, harness.JSON(map[string]any{"id": harness.NewID(), "to": map[string]string{"user": to}, "kind": kind, "payload": []byte(`{"type":"hidden"}`)}))
		}
		for _, payload := range []string{"\xff", "one\x1b[2J\ntwo", "after"} {
			s.ExpectStatus(200, "POST /v1/messages", carol, harness.JSON(map[string]any{"id": harness.NewID(), "to": map[string]string{"user": to}, "payload": []byte(payload)}))
		}
	}
	alice.shows("carol: \ufffd")
	alice.shows("carol: one [2J two")
	bob.shows("carol: after")
	alice.shows("carol: [CUSTOM]")
	bob.shows("carol: [CUSTOM]")
	if shown := strings.Join(slices.Concat(alice.lines(), bob.lines()), "\n"); strings.Contains(shown, "hidden") || strings.Contains(shown, "CONTROL") {
		t.Errorf("a client shows a CONTROL message, or a payload that is not text:\n%s", shown)
	}
	alice.types(strings.Repeat("x", 1<<20))
	alice.shows("error: a message may have 65536 bytes")

	// After a restart, each client is the same device as before.
	startAlice().shows("connected as device 1")
	alice.shows("closed: 4102")
	bob.page.eval(`location.reload(); ''`)
	harness.Eventually(t, "the reloaded page is connected again", func() error {
		if lines := bob.lines(); lines[0] != "connected as device 1" || slices.Contains(lines, "sent as 1") {
			return fmt.Errorf("it shows:\n%s", strings.Join(lines, "\n"))
		}
		return nil
	})
}

// A user who exists can log in with either example, although the server registers nobody.
func TestExamplesWithoutRegistration(t *testing.T) {
	t.Parallel()
	requireWebsockets(t)
	pages := httptest.NewServer(http.FileServer(http.Dir(harness.Path("examples/browser"))))
	defer pages.Close()
	s := harness.StartServer(t, "--cors-origin", pages.URL)
	harness.Register(t, s, "alice", harness.Password)
	harness.Register(t, s, "bob", harness.Password)
	s.Kill()
	s.Args = append(s.Args, "--registration", "closed")
	s.Restart()

	script := harness.Path("examples/python/chat.py")
	startTerminal(t, t.TempDir(), systemPython, script, s.URL(""), "alice", harness.Password, "bob").shows("connected as device 1")
	query := url.Values{"server": {s.URL("")}, "user": {"bob"}, "password": {harness.Password}}
	bob := &tab{page: openPage(t, pages.URL+"/index.html?"+query.Encode())}
	bob.shows("connected as device 1")
}

// After a rollback to a snapshot, the server can refuse the stored seq. Both examples then discard that seq.
func TestExamplesForgetARefusedSeq(t *testing.T) {
	t.Parallel()
	requireWebsockets(t)
	pages := httptest.NewServer(http.FileServer(http.Dir(harness.Path("examples/browser"))))
	defer pages.Close()
	s, home := harness.StartServer(t, "--cors-origin", pages.URL), t.TempDir()
	alice := startTerminal(t, home, systemPython, harness.Path("examples/python/chat.py"), s.URL(""), "alice", harness.Password, "bob")
	alice.shows("connected as device 1")
	query := url.Values{"server": {s.URL("")}, "user": {"bob"}, "password": {harness.Password}}
	bob := &tab{page: openPage(t, pages.URL+"/index.html?"+query.Encode())}
	bob.shows("connected as device 1")

	s.Kill()
	raise := `import sqlite3; sqlite3.connect("alice.db", isolation_level=None).execute("update device set stored = '99999999999'"); print("raised")`
	startTerminal(t, home, systemPython, "-c", raise).shows("raised")
	bob.page.eval(`for (const [key, state] of Object.entries(localStorage)) localStorage[key] = JSON.stringify({ ...JSON.parse(state), stored: '99999999999' }); ''`)
	s.Restart()

	alice.types("still there?")
	bob.shows("alice: still there?")
	alice.shows("bob: delivered 1, read 0")
}

// inOrder checks that the numbered messages came in order, each once.
func inOrder(t *testing.T, who string, lines []string) {
	t.Helper()
	next := 0
	for _, line := range lines {
		if !strings.Contains(line, ": are you there") && !strings.Contains(line, ": where is everybody") {
			continue
		}
		if !strings.HasSuffix(line, fmt.Sprint(" ", next)) {
			t.Errorf("%s: %q is not number %d:\n%s", who, line, next, strings.Join(lines, "\n"))
		}
		next++
	}
}

// terminal is a program that reads and prints lines.
type terminal struct {
	t     *testing.T
	kill  func() error
	stdin io.Writer
	mu    sync.Mutex
	out   []string
}

func startTerminal(t *testing.T, dir string, command ...string) *terminal {
	t.Helper()
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Dir = dir
	stdin, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, in := io.Pipe()
	cmd.Stdout, cmd.Stderr = in, in
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	term := &terminal{t: t, kill: cmd.Process.Kill, stdin: stdin}
	read := make(chan struct{})
	go func() {
		defer close(read)
		lines := bufio.NewScanner(out)
		for lines.Scan() {
			term.mu.Lock()
			term.out = append(term.out, lines.Text())
			term.mu.Unlock()
		}
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		in.Close()
		<-read
		if t.Failed() {
			t.Logf("the terminal shows:\n%s", strings.Join(term.lines(), "\n"))
		}
	})
	return term
}

func (term *terminal) types(line string) {
	if _, err := fmt.Fprintln(term.stdin, line); err != nil {
		term.t.Fatal(err)
	}
}

func (term *terminal) lines() []string {
	term.mu.Lock()
	defer term.mu.Unlock()
	return append([]string(nil), term.out...)
}

func (term *terminal) shows(line string) {
	term.t.Helper()
	showsLine(term.t, "the terminal", term.lines, line)
}

// tab is the example page.
type tab struct{ page *page }

func (b *tab) sends(to, text string) {
	b.page.t.Helper()
	b.page.eval(fmt.Sprintf(`{
		const form = document.querySelector('#send')
		form.to.value = %q
		form.text.value = %q
		form.requestSubmit()
		''
	}`, to, text))
}

func (b *tab) lines() []string {
	return strings.Split(b.page.eval(`[...document.querySelectorAll('#log li')].map((li) => li.textContent).join('\n')`), "\n")
}

func (b *tab) shows(line string) {
	b.page.t.Helper()
	showsLine(b.page.t, "the page", b.lines, line)
}

// showsLine waits until the line is shown, and shown once.
func showsLine(t *testing.T, where string, lines func() []string, line string) {
	t.Helper()
	harness.Eventually(t, where+" shows "+line, func() error {
		got := lines()
		n := 0
		for _, l := range got {
			if l == line {
				n++
			}
		}
		if n != 1 {
			return fmt.Errorf("%d times among:\n%s", n, strings.Join(got, "\n"))
		}
		return nil
	})
}
