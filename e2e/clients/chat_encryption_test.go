//go:build linux

package clients

import (
	"regexp"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// Every step is a short run, which must send its keys before it ends.
func TestChatApprovesDevice(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "4")
	alice, tablet, bob := harness.NewScriptedChat(t, s, "alice"), harness.NewScriptedChat(t, s, "alice"), harness.NewScriptedChat(t, s, "bob")
	bob.Run("", 0)
	alice.Run("@bob hello\n/group club @bob\nhello all\n", 0)
	bob.Gets("alice in #club: hello all\n")

	out := tablet.Run("@bob too early\n/drop\n", 1, "[✗ refused: this device is not approved yet; /devices shows what to do]")
	code := regexp.MustCompile(`\w{4}(-\w{4}){4}`).FindString(out)
	bob.Run("@alice meanwhile\n", 0)
	tablet.Gets("bob: [message that this device cannot decrypt]\n")
	bob.Run("/history alice\n", 0, "* today hh:mm * alice: alice has a new device (2)")

	alice.Gets("bob: meanwhile\n")
	alice.Run("/devices\n/approve 0000-0000\n", 1, "device 2 waits for approval, and should show "+code+"\n", "! no device that waits for approval has this code")
	alice.Run("/approve "+strings.ToLower(code)+"\n/share 2\n", 0, "* device 2 is approved\n")
	if out = tablet.Gets("* the history of device 1 has arrived"); strings.Contains(out, "hello") || strings.Count(out, "bob: meanwhile\n") != 1 {
		t.Errorf("want only the placeholder's message printed in\n%s", out)
	}
	tablet.Run("/history bob\n/history #club\n@#club from the tablet\n", 0, "> bob: hello [", "today hh:mm bob: meanwhile\n", "> #club: hello all [")
	if out = bob.Gets("alice in #club: from the tablet\n"); strings.Contains(out, "warning") {
		t.Errorf("bob was warned:\n%s", out)
	}
}

func TestChatSafetyNumber(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "4")
	alice, bob, replacement := harness.NewScriptedChat(t, s, "alice"), harness.NewScriptedChat(t, s, "bob"), harness.NewScriptedChat(t, s, "bob")
	find := regexp.MustCompile(`\d{5}( \d{5}){11}`).FindString
	bob.Run("", 0)
	number := find(alice.Run("/verify bob\n/verify bob 123\n/safety bob\n/verify bob\n", 1,
		"! compare the number", "! that is not the current safety number", "* bob: encrypted\n", "bob is verified\n"))
	bob.Run("/verify alice "+number+"\n/safety alice\n", 0, "you have verified it")

	sendAs(t, s, harness.LinkDevice(t, s, "bob", "correct horse"), "alice", "in the clear")
	alice.Gets("* warning: the next message is not encrypted, and may be forged\nhh:mm bob: in the clear\n")

	replacement.Run("/reset\n/devices\n", 0, "To confirm, type /reset bob\n", "is not approved\n")
	replacement.Run("/reset bob\n@alice I lost my laptop\n", 0, "you have a new account key")
	if out := alice.Gets("bob: I lost my laptop\n"); !strings.Contains(out, "the safety number with bob has changed") {
		t.Errorf("alice was not told:\n%s", out)
	}
	out := alice.Run("@bob really?\n/safety bob\n/accept bob\n@bob sorry\n", 1,
		"really? [✗ refused: the safety number has changed; compare it with /safety bob, or /accept bob]", "sorry [✓ sent]")
	if find(out) == number {
		t.Errorf("the number is still %s", number)
	}
	replacement.Gets("alice: sorry\n")
}
