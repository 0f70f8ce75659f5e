//go:build linux

package clients

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// Alice and Bob use a group in full screen, and Carol joins it from a script.
func TestChatGroup(t *testing.T) {
	s, x, dir := harness.StartServer(t), harness.StartTmux(t), t.TempDir()
	const password = "correct horse"
	sit := func(user string) *harness.Pane {
		p := x.Open(user, harness.ChatCommand(t, s, filepath.Join(dir, user), "--user", user, "--register"), "ROOKERY_PASSWORD="+password)
		p.Shows(`online$`)
		return p
	}
	carol := func(input string, code int, want ...string) {
		t.Helper()
		out, errs, got := harness.ChatLines(t, s, filepath.Join(dir, "carol"), "carol", password, input, "--register")
		for _, line := range want {
			if got != code || !strings.Contains(out, line+"\n") {
				t.Fatalf("carol typed %q: exit %d, want %d and %q in\n%s%s", input, got, code, line, out, errs)
			}
		}
	}
	alice, bob := sit("alice"), sit("bob")

	alice.Enters("/members")
	alice.Shows(`needs an open group`)
	alice.Enters("/group Book club @nobody")
	alice.Shows(`│#Book club$`, `── alice created the group$`, `created without nobody`)
	alice.Enters("/add bob")
	bob.Shows(`^  #Book club +│`)
	bob.Enters("/to #book club")
	bob.Shows(`│#Book club$`, `── alice added bob$`)
	bob.Typed("hello all")
	alice.Shows(`│#Book club · bob typing…`)
	bob.Key("Enter")
	alice.Shows(`bob +hello all$`)
	bob.Shows(`✓✓◉ you +hello all$`)

	alice.Enters("/invite")
	join := regexp.MustCompile(`/join g_\w+/\w+/\w{16}`)
	alice.Shows(join.String())
	invitation := join.FindString(alice.Screen())
	alice.Key("Escape")
	alice.Hides(`/join`)
	wrongCode := invitation[:strings.LastIndex(invitation, "/")] + "x"
	carol(wrongCode+"\n", 1, "! the invitation is unknown, expired or revoked, or its author may no longer add members")
	carol(invitation+"\nhi from a script\n/members\n", 0,
		"* talking in #Book club", "hh:mm > #Book club: hi from a script [✓ sent]", "* 3 members: alice (owner), bob, carol")
	alice.Shows(`── carol joined$`, `carol +hi from a script$`)

	// The second check mark (delivered) appears only when every member has received the message.
	alice.Enters("welcome")
	bob.Shows(`alice +welcome$`)
	alice.Shows(`✓   you +welcome$`)
	harness.Eventually(t, "carol gets the message", func() error {
		carol("", 0)
		return harness.FileHolds(t, filepath.Join(dir, "carol"), "welcome")
	})
	alice.Shows(`✓✓  you +welcome$`)
	carol("/read #Book club\n/history #Book club\n", 0, "* today hh:mm * #Book club: carol joined", "* today hh:mm alice in #Book club: welcome")
	alice.Shows(`✓✓◉ you +welcome$`)

	// Another user chooses a group's name, so escape sequences in the name must have no effect.
	carol("/group \x1b[2J\x1b]0;pwned\a\x1b[31mevil\u202e @bob\n", 0, "* talking in #evil")
	bob.Shows(`^  #evil +│`, `alice +welcome$`)

	alice.Enters("/remove bobb")
	alice.Shows(`bobb is not a member`)
	alice.Enters("/remove bob")
	bob.Shows(`── alice removed bob$`)
	bob.Enters("wait")
	bob.Shows(`not sent: you are not a member`)
	alice.Enters("/leave")
	alice.Shows(`── alice left$`)

	// Names and events are in the history.
	bob.Key("C-c")
	bob.Shows(`left with 0`)
	bob.Again(harness.ChatCommand(t, s, filepath.Join(dir, "bob")))
	bob.Shows(`│#Book club$`, `── alice removed bob$`, `✓✓◉ you +hello all$`)
}
