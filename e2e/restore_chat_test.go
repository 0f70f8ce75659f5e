//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// After a restore the chat does not show a long group backlog again, and only the messages that never
// arrived fail. A newer backup, restored afterwards, then brings what only it holds.
func TestChatOutlivesRestores(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--shards", "2", "--rate-sends", "1000/1000")
	alice, bob := newScriptedChat(t, s, "alice"), newScriptedChat(t, s, "bob")
	bob.run("", 0)
	var backlog strings.Builder
	for i := range 300 { // more than the SDK's remembered ids
		fmt.Fprintf(&backlog, "waiting %d\n", i)
	}
	alice.run("/group club @bob\n"+backlog.String(), 0)
	older, newer := t.TempDir(), t.TempDir()
	s.ctl("backup", "--to", older)

	// round delivers a message in each conversation, and returns what both were shown.
	round := func(text string) (byAlice, byBob string) {
		byAlice = alice.run(fmt.Sprintf("@bob %s\n@#club %[1]s\n", text), 0)
		byBob = bob.gets("alice in #club: " + text + "\n")
		for _, to := range []string{"bob", "#club"} {
			if want := fmt.Sprintf("> %s: %s [✓✓", to, text); !strings.Contains(byAlice, want) {
				byAlice += alice.gets(want)
			}
		}
		return byAlice, byBob
	}
	round("arrived")
	alice.run("@bob late\n@#club late\n", 0)
	carol := cursorDevice{s.groupDevice(t, s.people(1, "carol")["carol/1"])}
	carol.moveTo(s)
	carol.tell("bob", "plain")
	s.ctl("backup", "--to", newer)
	s.kill()

	s.restore(older)
	byAlice, byBob := round("restored")
	if strings.Count(byAlice, "[✗") != 2 || strings.Count(byAlice, "late [✗ unconfirmed]") != 2 || strings.Contains(byBob, "waiting") {
		t.Errorf("alice and bob were shown:\n%s%s", byAlice, byBob)
	}
	s.kill()

	s.restore(newer)
	_, byBob = round("again")
	eventually(t, "bob gets the encrypted direct message", func() error {
		if strings.Contains(byBob, "alice: late\n") {
			return nil
		}
		alice.run("", 0) // it may need a repair
		byBob += bob.run("", 0)
		return fmt.Errorf("so far\n%s", byBob)
	})
	if !strings.Contains(byBob, "plain") || strings.Count(byBob, ": late\n") != 2 || strings.Contains(byBob, "arrived") || strings.Contains(byBob, "waiting") {
		t.Errorf("bob was shown:\n%s", byBob)
	}
}
