//go:build e2e

package e2e

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// oldestEncrypting has the oldest SDK whose encrypted sends the server takes.
const oldestEncrypting release = "0.3"

// talker is one device that testdata/talker runs.
type talker struct {
	t                    *testing.T
	s                    *server
	user, store, program string
	cmd                  *exec.Cmd
	input                io.WriteCloser
	results, messages    chan string
}

func newTalker(t *testing.T, s *server, user, program string) *talker {
	t.Helper()
	d := &talker{
		t: t, s: s, user: user, store: filepath.Join(t.TempDir(), "store"), program: program,
		results: make(chan string, 1), messages: make(chan string, 100),
	}
	d.start()
	return d
}

func (d *talker) check(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatalf("%s: %v", d.user, err)
	}
}

func (d *talker) start() {
	d.t.Helper()
	d.launch()
	d.do("publish")
}

// launch is start without waiting until the keys are published.
func (d *talker) launch() {
	d.t.Helper()
	d.cmd = exec.CommandContext(d.t.Context(), d.program, d.s.url(""), d.user, "correct horse", d.store)
	output, writer := io.Pipe()
	input, err := d.cmd.StdinPipe()
	d.input, d.cmd.Stdout, d.cmd.Stderr = input, writer, os.Stderr
	d.check(errors.Join(err, d.cmd.Start()))
	cmd, read := d.cmd, make(chan struct{})
	go func() {
		defer close(read)
		for lines := bufio.NewScanner(output); lines.Scan(); {
			if result, ok := strings.CutPrefix(lines.Text(), "done "); ok {
				d.results <- result
			} else {
				d.messages <- lines.Text()
			}
		}
	}()
	d.t.Cleanup(func() { _ = cmd.Wait(); writer.Close(); <-read })
}

func (d *talker) stop() {
	d.t.Helper()
	late := time.AfterFunc(waitTimeout, func() { _ = d.cmd.Process.Kill() })
	defer late.Stop()
	d.check(errors.Join(d.input.Close(), d.cmd.Wait()))
}

func (d *talker) restart() {
	d.t.Helper()
	d.stop()
	d.start()
}

// update starts another program on the same store.
func (d *talker) update(program string) {
	d.t.Helper()
	d.program = program
	d.restart()
}

// backUp copies the store, and returns the function that puts the copy back.
func (d *talker) backUp() (restore func()) {
	d.t.Helper()
	d.stop()
	data, err := os.ReadFile(d.store)
	d.check(err)
	d.start()
	return func() {
		d.t.Helper()
		d.stop()
		d.check(os.WriteFile(d.store, data, 0o600))
		d.start()
	}
}

func (d *talker) await(lines chan string, what string) string {
	d.t.Helper()
	select {
	case line := <-lines:
		return line
	case <-time.After(2 * waitTimeout):
		d.t.Fatalf("%s timed out waiting for %s", d.user, what)
		return ""
	}
}

func (d *talker) do(words ...string) string {
	d.t.Helper()
	_, err := fmt.Fprintln(d.input, strings.Join(words, " "))
	d.check(err)
	return d.await(d.results, fmt.Sprint(words))
}

// reads requires that the next readable message is this one. A placeholder may come before a repair.
func (d *talker) reads(text string) {
	d.t.Helper()
	line := d.await(d.messages, text)
	for line == "got unreadable " {
		line = d.await(d.messages, text)
	}
	if line != "got encrypted "+text {
		d.t.Fatalf("%s %s, want encrypted %s", d.user, line, text)
	}
}

// tells sends a text to a user or a group, and waits until the readers have it.
func (d *talker) tells(to, text string, readers ...*talker) {
	d.t.Helper()
	d.do("say", to, text)
	for _, reader := range readers {
		reader.reads(text)
	}
}

// People upgrade at different times. Olga has the older SDK and Nina the current one, and whatever
// one writes, the other must read. Then Olga upgrades, and keeps her sessions and sender keys.
func TestOlderSDKEncrypts(t *testing.T) {
	older, current := oldestEncrypting.program(t, "talker"), currentProgram(t, "talker")
	s := startServer(t)
	for _, user := range []string{"olga", "nina", "otto", "nick"} {
		register(t, s, user, "correct horse")
		// Members of a group need none of the day's lookups.
		token := linkDevice(t, s, user, "correct horse")
		s.expectStatus(200, "POST /v1/contacts/lookup", token, lookupBody(0, 1000))
		s.expectStatus(204, "DELETE /v1/devices/1", token, "")
	}
	olga, nina := newTalker(t, s, "olga", older), newTalker(t, s, "nina", current)
	otto, nick := newTalker(t, s, "otto", older), newTalker(t, s, "nick", current)
	group, members := olga.do("create", "nina"), []*talker{olga, nina}
	inGroup := func(when string) {
		t.Helper()
		for _, d := range members {
			text := when + "-in-the-group-from-" + d.user
			d.do("say", group, text)
			for _, reader := range members {
				if reader != d {
					reader.reads(text)
				}
			}
		}
	}
	everywhere := func(when string) {
		t.Helper()
		nina.tells("olga", when+"-from-nina", olga)
		olga.tells("nina", when+"-from-olga", nina)
		inGroup(when)
	}
	everywhere("first")

	// A group's deletion has a field of its own. Its sender stops, so that no repair can help.
	for _, pair := range [][2]*talker{{olga, nina}, {nina, olga}} {
		d, reader := pair[0], pair[1]
		reader.stop()
		d.do("retract", group, "retracted")
		d.stop()
		reader.start()
		reader.reads("retracted")
		reader.reads(`{"delete":{}}`)
		d.start()
	}

	for _, d := range members {
		d.restart()
		everywhere("after-a-restart-of-" + d.user)
	}

	// A restored device has lost steps of the ratchet, so it must ask the other for the next message.
	for _, pair := range [][2]*talker{{olga, nina}, {nina, olga}} {
		d, other := pair[0], pair[1]
		restore := d.backUp()
		for i := range 2 {
			d.tells(other.user, fmt.Sprint("forgotten-", i), other)
			other.tells(d.user, fmt.Sprint("forgotten-answer-", i), d)
		}
		restore()
		other.tells(d.user, "repaired-for-"+d.user, d)
		everywhere("after-a-restore-of-" + d.user)
	}

	// Each version adds a member of the other.
	olga.do("add", group, "nick")
	nina.do("add", group, "otto")
	members = []*talker{nina, olga, otto, nick}
	inGroup("with-newcomers")

	// A block hides direct messages, but not the group's. Nina must take a new sender key from a
	// user whom she has blocked: Olga makes one when a member leaves.
	for _, pair := range [][2]*talker{{olga, nina}, {nina, olga}} {
		d, blocked := pair[0], pair[1]
		d.do("block", blocked.user)
		if d == nina {
			olga.do("remove", group, "otto")
			members = []*talker{nina, olga, nick}
		}
		blocked.tells(d.user, "hidden")
		inGroup("blocked-by-" + d.user)
		d.do("unblock", blocked.user)
		everywhere("unblocked-by-" + d.user)
	}

	olga.do("add", group, "otto")
	members = []*talker{olga, nina, otto, nick}
	inGroup("together-again")

	// These wait for the upgrade, under keys that the older SDK has stored. Their senders then go
	// away, so that no repair can hide a key that was lost.
	olga.stop()
	otto.tells(group, "waiting-from-otto", nina, nick)
	nick.tells(group, "waiting-from-nick", nina, otto)
	nina.tells("olga", "waiting-from-nina")
	for _, d := range []*talker{nina, otto, nick} {
		d.stop()
	}
	olga.program = current
	olga.start()
	olga.readsInAnyOrder("waiting-from-otto", "waiting-from-nick", "waiting-from-nina")
	for _, d := range []*talker{nina, otto, nick} {
		d.start()
	}
	everywhere("after-the-upgrade")
	olga.tells("otto", "to-the-older", otto)
	otto.tells("olga", "from-the-older", olga)
	olderSDKUnderRules(t, s, older, current)
}

// readsInAnyOrder is for messages of different conversations.
func (d *talker) readsInAnyOrder(texts ...string) {
	d.t.Helper()
	missing := map[string]bool{}
	for _, text := range texts {
		missing["got encrypted "+text] = true
	}
	for len(missing) > 0 {
		line := d.await(d.messages, fmt.Sprint(missing))
		if !missing[line] {
			d.t.Fatalf("%s %s, want one of %v", d.user, line, missing)
		}
		delete(missing, line)
	}
}

// The keys of a group must pass the rules, whichever SDK sends them.
func olderSDKUnderRules(t *testing.T, s *server, older, current string) {
	var members []*talker
	for i, program := range []string{older, older, current} {
		user := fmt.Sprint("stranger", i)
		register(t, s, user, "correct horse")
		members = append(members, newTalker(t, s, user, program))
	}
	s.set("users-cannot", "start-chats,create-groups,edit-profile,look-up")
	group := s.expectStatus(201, "POST /v1/server/groups", s.apiKey(), `{"owner":"stranger0","members":["stranger1","stranger2"]}`)["group"]
	for i, d := range members {
		d.tells(fmt.Sprint(group), "from-"+d.user, members[(i+1)%3], members[(i+2)%3])
	}
}
