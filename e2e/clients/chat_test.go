//go:build linux

package clients

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// session is a recorded chat session: the screens at named moments, with volatile parts masked. The test compares them
// with testdata/chat-session.txt. E2E_UPDATE=1 records that file again.
type session struct {
	t        *testing.T
	want     map[string]string
	names    []string
	recorded bytes.Buffer
	update   bool
}

const sessionFile = "testdata/chat-session.txt"

func openSession(t *testing.T) *session {
	t.Helper()
	r := &session{t: t, want: map[string]string{}, update: os.Getenv("E2E_UPDATE") != ""}
	if r.update {
		return r
	}
	text, err := os.ReadFile(sessionFile)
	if err != nil {
		t.Fatal(err)
	}
	for _, part := range strings.Split(string(text), "==== ")[1:] {
		name, screen, _ := strings.Cut(part, "\n")
		r.want[name] = screen
	}
	return r
}

// moment waits until the screen is the recorded one.
func (r *session) moment(name string, p *harness.Pane) {
	r.t.Helper()
	r.names = append(r.names, name)
	if r.update {
		var last string
		same := 0
		harness.Eventually(r.t, name+" stands still", func() error {
			if now := harness.Masked(p.Screen()); now != last {
				last, same = now, 0
			}
			if same++; same < 10 {
				return harness.ErrNotYet
			}
			return nil
		})
		fmt.Fprintf(&r.recorded, "==== %s\n%s", name, last)
		return
	}
	harness.Eventually(r.t, fmt.Sprintf("%q is as recorded in %s", name, sessionFile), func() error {
		if now := harness.Masked(p.Screen()); now != r.want[name] {
			return fmt.Errorf("got\n%s\nwant\n%s", now, r.want[name])
		}
		return nil
	})
}

func (r *session) close() {
	r.t.Helper()
	if r.update {
		if err := os.WriteFile(sessionFile, r.recorded.Bytes(), 0o600); err != nil {
			r.t.Fatal(err)
		}
	} else if len(r.want) != len(r.names) {
		r.t.Errorf("%s holds %d moments, and there were %d", sessionFile, len(r.want), len(r.names))
	}
}

// sendAs sends a text by REST. The text may contain any bytes.
func sendAs(t *testing.T, s *harness.Server, token, to, text string) {
	t.Helper()
	harness.PostJSON(t, s, "/v1/messages", token, map[string]any{
		"id": "01935b3e-7c1a-7000-8000-5a3f1c9d2e41", "to": map[string]string{"user": to}, "payload": []byte(text),
	}, &struct{}{})
}

// Two people chat in two terminals, and the test compares their screens with a recording. Every step waits for what a
// person would wait for.
func TestChat(t *testing.T) {
	s := harness.StartServer(t)
	x := harness.StartTmux(t)
	r := openSession(t)
	harness.Register(t, s, "bob", "battery staple")
	dir := t.TempDir()
	aliceState, bobState := filepath.Join(dir, "alice"), filepath.Join(dir, "bob")

	// On the first run, the chat asks for a name and a password, and then logs in.
	alice := x.Open("alice", harness.ChatCommand(t, s, aliceState))
	alice.Shows(`^Name: $|^Name:$`)
	alice.Typed("al ice")
	alice.Key("Enter")
	alice.Shows(`That does not work`)
	alice.Typed("alice")
	alice.Key("Enter")
	alice.Shows(`new on this server`)
	alice.Key("Enter")
	alice.Shows(`call you`)
	alice.Typed("Alice in W.")
	alice.Key("Enter")
	for _, prompt := range []string{`Choose a password`, `Once more`} {
		alice.Shows(prompt)
		alice.Typed("correct horse")
		r.moment("asking: "+prompt, alice) // nothing typed shows
		alice.Key("Enter")
	}
	alice.Shows(`online$`, `Nobody to talk with yet`)
	r.moment("a new account", alice)

	// The message has one tick while Bob has no device, two ticks once he receives it, and a read mark once he reads
	// it.
	alice.Typed("/to bob")
	alice.Key("Enter")
	alice.Shows(`│bob`)
	alice.Typed("hello bob")
	alice.Key("Enter")
	alice.Shows(`✓   you hello bob$`)
	r.moment("one tick", alice)
	bob := x.Open("bob", harness.ChatCommand(t, s, bobState, "--user", "bob"), "ROOKERY_PASSWORD=battery staple")
	alice.Shows(`✓✓  you hello bob$`, `│bob · Bob · online`)
	r.moment("two ticks", alice)
	bob.Shows(`alice +1 │`)
	r.moment("unread", bob)
	bob.Key("Tab")
	bob.Shows(`alice hello bob$`)
	alice.Shows(`✓✓◉ you hello bob$`)
	r.moment("read", alice)

	// The typing indicator appears while Bob types, and disappears when he sends the line.
	bob.Typed("hi, ")
	alice.Shows(`│bob · Bob · typing…`)
	r.moment("typing", alice)
	bob.Paste("two\nlines")
	bob.Key("M-Enter")
	bob.Typed("and a third")
	bob.Shows(`> hi, two$`, `  lines$`, `  and a third$`)
	r.moment("several lines", bob)
	bob.Key("Enter")
	alice.Shows(`bob hi, two$`)
	alice.Hides(`typing`)
	r.moment("answered", alice)
	bob.Shows(`✓✓◉ you +hi, two$`)

	// A stranger's escape sequences do nothing here.
	harness.Register(t, s, "mallory", "1234567890")
	sendAs(t, s, harness.LinkDevice(t, s, "mallory", "1234567890"), "bob", "\x1b[2J\x1b[H\x1b]0;pwned\a\x1b[31mevil\x1b[0m \u202etxt.exe\u202c \u009b2J\x07 日本語 👩‍👩‍👧 e\u0301\r\nfake: line")
	bob.Shows(`mallory +1 │`)
	bob.Typed("/to mallory")
	bob.Key("Enter")
	bob.Shows(`mallory evil`)
	r.moment("hostile", bob)
	bob.Key("Tab")
	bob.Shows(`✓✓◉ you +hi, two$`)

	// The node is killed. Both chats show that they are offline, and queue new messages.
	s.Kill()
	alice.Shows(`offline`)
	bob.Shows(`offline`)
	alice.Typed("while you were out")
	alice.Key("Enter")
	alice.Shows(`◷   you while you were out$`, `◷1 not sent`)
	r.moment("offline", alice)

	// The chat is killed too, and restarts while the node is still down.
	alice.Typed("half a sen")
	harness.Eventually(t, "the draft is kept", func() error { return harness.FileHolds(t, aliceState, "half a sen") })
	kill(t, alice, syscall.SIGKILL)
	alice.Shows(`left with`)
	alice.Again(harness.ChatCommand(t, s, aliceState))
	alice.Shows(`offline`, `◷   you while you were out$`, `> half a sen$`, `✓✓◉ you hello bob$`)
	r.moment("restarted without the node", alice)

	s.Restart()
	bob.Shows(`alice while you were out$`)
	alice.Shows(`✓✓◉ you while you were out$`)
	r.moment("delivered after all", alice)
	if n := strings.Count(bob.Screen(), "while you were out"); n != 1 {
		t.Errorf("Bob has it %d times:\n%s", n, bob.Screen())
	}

	// The chat restores the terminal when it exits, both on Ctrl-C and on SIGTERM.
	alice.Key("C-c")
	alice.Shows(`left with 0, icanon echo`)
	restored(t, alice)
	kill(t, bob, syscall.SIGTERM)
	bob.Shows(`left with 0, icanon echo`)
	restored(t, bob)

	// Small and large screens.
	alice.Again(harness.ChatCommand(t, s, aliceState))
	alice.Shows(`✓✓◉ you while you were out$`, `online$`)
	alice.Resize(40, 10)
	alice.Shows(`^🔒 bob · Bob`)
	r.moment("40x10", alice)
	alice.Resize(120, 30)
	alice.Shows(`F1 help`)
	r.moment("120x30", alice)
	alice.Resize(80, 24)
	alice.Key("F1")
	alice.Shows(`Alt-Enter, Ctrl-J +a new line`)
	r.moment("help", alice)
	alice.Key("Escape")
	alice.Shows(`> half a sen$`)
	r.close()
}

// kill sends a signal to the chat in a pane, not to the shell around it.
func kill(t *testing.T, p *harness.Pane, sig syscall.Signal) {
	t.Helper()
	shell := p.Is("#{pane_pid}")
	children, err := os.ReadFile(filepath.Join("/proc", shell, "task", shell, "children"))
	if err != nil {
		t.Fatalf("find the chat in %s: %v", p.Name, err)
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(children)))
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(pid, sig); err != nil {
		t.Fatal(err)
	}
}

// restored checks that the chat has reset the terminal's screen, cursor, mouse and keypad modes.
func restored(t *testing.T, p *harness.Pane) {
	t.Helper()
	if got := p.Is("#{alternate_on} #{cursor_flag} #{mouse_any_flag} #{keypad_cursor_flag}"); got != "0 1 0 0" {
		t.Errorf("%s was left with %s", p.Name, got)
	}
}

// deviceWarning is the line about a device without keys, which comes in whichever run first notices it.
var deviceWarning = regexp.MustCompile(`.*(has a new device|was linked to your account without approval).*\n`)

// The chat also works in line mode through pipes, as a script would use it.
func TestChatByLines(t *testing.T) {
	s := harness.StartServer(t)
	dir := t.TempDir()
	run := func(user, password, input, want, complaint string, code int, more ...string) {
		t.Helper()
		out, errs, got := harness.ChatLines(t, s, filepath.Join(dir, user), user, password, input, more...)
		out = deviceWarning.ReplaceAllString(out, "")
		if out != want || !strings.Contains(errs, complaint) || complaint == "" && errs != "" || got != code {
			t.Errorf("%s typed %q\nexit %d, want %d\ngot\n%swant\n%sand on stderr %q, want %q", user, input, got, code, out, want, errs, complaint)
		}
	}
	// arrives runs the chat repeatedly until it has printed all the wanted lines, because receipts arrive with a delay.
	// Each line must be printed only once.
	arrives := func(user string, want ...string) {
		t.Helper()
		var seen []string
		harness.Eventually(t, user+" gets everything", func() error {
			out, errs, code := harness.ChatLines(t, s, filepath.Join(dir, user), user, "", "")
			if code != 0 {
				t.Fatalf("exit %d: %s", code, errs)
			}
			for line := range strings.Lines(out) {
				if !strings.HasPrefix(line, "* ") && !strings.Contains(line, "delivered") && !deviceWarning.MatchString(line) || slices.Contains(want, strings.TrimSpace(line)) {
					seen = append(seen, strings.TrimSpace(line))
				}
			}
			if len(seen) < len(want) {
				return fmt.Errorf("so far %q", seen)
			}
			return nil
		})
		slices.Sort(seen)
		if slices.Sort(want); !slices.Equal(seen, want) {
			t.Errorf("%s got %q, want %q", user, seen, want)
		}
	}
	hello := func(user string) string { return "* " + user + " on http://127.0.0.1:PPPPP\n" }

	run("bob", "battery staple", "", "", "no such name with that password", 1)
	run("bob", "", "", "", "ROOKERY_PASSWORD", 1)
	run("bob", "battery staple", "", hello("bob")+"* online\n", "", 0, "--register")
	run("alice", "correct horse", "@bob hello\n/to bob\nhow are you?\n@nobody hi\n/frobnicate\n//slash\n\x1b[31mred\n",
		hello("alice")+"* online\nhh:mm > bob: hello [✓ sent]\n* talking with bob\nhh:mm > bob: how are you? [✓ sent]\n"+
			"hh:mm > nobody: hi [✗ refused: nobody has that name]\n"+
			"! there is no command /frobnicate; /help lists them, and a line that begins with // is sent as it is\n"+
			"hh:mm > bob: /slash [✓ sent]\nhh:mm > bob: red [✓ sent]\n", "refused: 2", 1, "--register")
	run("bob", "", "/read alice\n@alice fine\n/history alice\n",
		hello("bob")+"hh:mm alice: hello\nhh:mm alice: how are you?\nhh:mm alice: /slash\nhh:mm alice: red\n* online\nhh:mm > alice: fine [✓ sent]\n"+
			"* today hh:mm alice: hello\n* today hh:mm alice: how are you?\n* today hh:mm alice: /slash\n* today hh:mm alice: red\n* today hh:mm > alice: fine [✓ sent]\n", "", 0)
	arrives("alice", "hh:mm > bob: hello [✓✓◉ read]", "hh:mm > bob: how are you? [✓✓◉ read]", "hh:mm > bob: /slash [✓✓◉ read]", "hh:mm > bob: red [✓✓◉ read]", "hh:mm bob: fine")
	arrives("bob", "hh:mm > alice: fine [✓✓ delivered]")
	// Another device, with its own state folder, logs in with only a token, as with an external issuer. The device has
	// no keys, so it needs no approval.
	token := filepath.Join(dir, "token")
	if err := os.WriteFile(token, []byte(harness.LinkDevice(t, s, "alice", "correct horse")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	tablet := func(input, want, complaint string, code int, more ...string) {
		t.Helper()
		out, errs, got := harness.ChatLines(t, s, filepath.Join(dir, "tablet"), "alice", "", input, append(more, "--token-file", token, "--no-encryption")...)
		if want != "" && out != want || !strings.Contains(errs, complaint) || got != code {
			t.Errorf("by a token: exit %d\ngot\n%swant\n%sand on stderr %q", got, out, want, errs)
		}
	}
	tablet("@bob secret\n", "", "", 1)
	tablet("@bob by token\n", hello("alice")+"* online\nhh:mm > bob: by token [✓ sent]\n", "", 0, "--allow-plaintext")
	if err := os.WriteFile(token, []byte("no.such.token\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	tablet("@bob again\n", "", "the login is not valid", 1)
	arrives("bob", "hh:mm alice: by token")
	arrives("alice", "hh:mm > bob: by token [✓ sent]", "hh:mm > bob: by token [✓✓ delivered]")
	s.Kill()
	run("alice", "", "@bob later\n", hello("alice")+"* offline, again: connection refused\nhh:mm > bob: later [◷ queued]\n", "not everything was sent", 1, "--wait", "1s")
	s.Restart()
	run("alice", "", "", hello("alice")+"* online\nhh:mm > bob: later [✓ sent]\n", "", 0)
	arrives("bob", "hh:mm alice: later")
	arrives("alice", "hh:mm > bob: later [✓✓ delivered]")
}
