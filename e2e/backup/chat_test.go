//go:build linux

package backup

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// After a restore the chat does not show a long group backlog again, and only the messages that never
// arrived fail. A newer backup, restored afterwards, then brings what only it holds.
func TestChatOutlivesRestores(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "2", "--rate-sends", "1000/1000")
	alice, bob := harness.NewScriptedChat(t, s, "alice"), harness.NewScriptedChat(t, s, "bob")
	bob.Run("", 0)
	var backlog strings.Builder
	for i := range 300 { // more than the SDK's remembered ids
		fmt.Fprintf(&backlog, "waiting %d\n", i)
	}
	alice.Run("/group club @bob\n"+backlog.String(), 0)
	older, newer := t.TempDir(), t.TempDir()
	s.Ctl("backup", "--to", older)

	// round delivers a message in each conversation, and returns what both were shown.
	round := func(text string) (byAlice, byBob string) {
		byAlice = alice.Run(fmt.Sprintf("@bob %s\n@#club %[1]s\n", text), 0)
		byBob = bob.Gets("alice in #club: " + text + "\n")
		for _, to := range []string{"bob", "#club"} {
			if want := fmt.Sprintf("> %s: %s [✓✓", to, text); !strings.Contains(byAlice, want) {
				byAlice += alice.Gets(want)
			}
		}
		return byAlice, byBob
	}
	round("arrived")
	alice.Run("@bob late\n@#club late\n", 0)
	carol := harness.CursorDevice{GroupDevice: s.GroupDevice(t, s.People(1, "carol")["carol/1"])}
	carol.MoveTo(s)
	carol.Tell("bob", "plain")
	s.Ctl("backup", "--to", newer)
	s.Kill()

	s.Restore(older)
	byAlice, byBob := round("restored")
	if strings.Count(byAlice, "[✗") != 2 || strings.Count(byAlice, "late [✗ unconfirmed]") != 2 || strings.Contains(byBob, "waiting") {
		t.Errorf("alice and bob were shown:\n%s%s", byAlice, byBob)
	}
	s.Kill()

	s.Restore(newer)
	_, byBob = round("again")
	harness.Eventually(t, "bob gets the encrypted direct message", func() error {
		if strings.Contains(byBob, "alice: late\n") {
			return nil
		}
		alice.Run("", 0) // let alice's client run too, in case the encrypted chat needs a repair
		byBob += bob.Run("", 0)
		return fmt.Errorf("so far\n%s", byBob)
	})
	if !strings.Contains(byBob, "plain") || strings.Count(byBob, ": late\n") != 2 || strings.Contains(byBob, "arrived") || strings.Contains(byBob, "waiting") {
		t.Errorf("bob was shown:\n%s", byBob)
	}
}
