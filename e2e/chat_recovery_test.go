//go:build e2e

package e2e

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
)

// Ben loses his only device and logs in again. Anna sees that he could not read the message that waited for him,
// and sends it again. Then he makes a recovery key, logs out, and gets his chats back.
func TestChatBenLogsInAgain(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--shards", "4")
	anna, ben := newScriptedChat(t, s, "anna"), newScriptedChat(t, s, "ben")
	ben.run("", 0)
	anna.run("@ben good morning\n", 0)
	ben.gets("anna: good morning\n")

	// Without a recovery key.
	ben.run("/logout ben\n", 1, "this device has the only complete copy", "! not logged out")
	anna.run("@ben fetch the kids at four\n", 0)
	ben = newScriptedChat(t, s, "ben")
	ben.gets("anna: [message that this device cannot decrypt]\n")
	ben.run("/read anna\n/reset ben\n", 0, "you have a new account key")
	anna.gets("fetch the kids at four [✓? unreadable: ben could not read it; /to ben, /resend #2 sends it again]\n")
	anna.run("/to ben\n/history\n/resend\n", 0, "at four [✓? unreadable", "message #2 is on its way to ben again")
	ben.gets("anna: fetch the kids at four\n")
	ben.run("/read anna\n@anna will do\n", 0)
	anna.gets("fetch the kids at four [✓✓◉ read]\n")

	// With one.
	out := ben.run("/recovery\n/recovery new\n@anna on my way\n", 0, "you have no recovery key")
	key := regexp.MustCompile(`\w{4}(-\w{4}){7}`).FindString(out)
	number := regexp.MustCompile(`\d{5}( \d{5}){11}`).FindString(anna.run("/safety ben\n", 0))
	ben.run("/logout\n/logout ben\n", 0, "The vault is up to date", "* ben is logged out\n")
	anna.run("@ben and buy milk\n", 1, "waiting: ben has no device that could read it")
	anna.run("@anna this one is not held up\n/logout\n", 0, "you would lose 1 unsent message, which nothing brings back")

	out = ben.run("/recover "+key[1:]+"\n/history anna\n", 1, "type /recover KEY; without your recovery key, /reset", "! that key has a typo")
	if strings.Contains(out, "kids") {
		t.Errorf("the logout left the history:\n%s", out)
	}
	ben.run("/recover "+strings.ToLower(key)+"\n/history anna\n/safety anna\n", 0,
		"this device is approved", "anna: fetch the kids at four\n", "> anna: will do [", "> anna: on my way [", number)
	anna.run("", 0, "and buy milk [✓")
	ben.gets("anna: and buy milk\n")
	if fileHolds(t, ben.state, key) == nil || fileHolds(t, ben.state, strings.ToLower(key)) == nil {
		t.Error("the recovery key is in the state directory")
	}
	ben.run("/recovery new ben\n/recover "+key+"\n/recovery delete\n/recovery delete ben\n/recover "+key+"\n", 1,
		"! that is not this vault's key", "To confirm, type /recovery delete ben\n", "! this account has no vault")
}

// A line must not wait for a user who is logged in, but only on a device without keys.
func TestChatRefusesALineThatNoDeviceCanDecrypt(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--shards", "4")
	anna, ben := newScriptedChat(t, s, "anna"), newScriptedChat(t, s, "ben")
	ben.run("", 0)
	anna.run("@ben good morning\n", 0)
	ben.gets("anna: good morning\n")
	ben.run("/logout\n/logout ben\n", 0, "* ben is logged out\n")

	s.expectLogin("ben", "correct horse", "ben")
	anna.run("@ben and buy milk\n", 1, "ben has no device that can read encrypted messages")
}

// The history ends with its device, and the name's next owner sees nothing of it.
func TestChatErasesHistoryOfUnlinkedDevice(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--shards", "4")
	anna, ben := newScriptedChat(t, s, "anna"), newScriptedChat(t, s, "ben")
	ben.run("", 0)
	anna.run("@ben good morning\n", 0)
	ben.gets("anna: good morning\n")

	for user, call := range map[string][2]string{"anna": {"DELETE /v1/devices/1", ""}, "ben": {"DELETE /v1/users/ben", `{"password":"correct horse"}`}} {
		if status, answer := s.rest(call[0], linkDevice(t, s, user, "correct horse"), call[1]); status != http.StatusNoContent {
			t.Fatalf("%s: %d %v", call[0], status, answer)
		}
	}
	newScriptedChat(t, s, "ben").run("", 0) // registers the name again
	for _, c := range []scriptedChat{anna, ben} {
		c.run("", 0)
		if fileHolds(t, c.state, "good morning") == nil {
			t.Errorf("the files of %s still have the text", c.user)
		}
	}
}
