//go:build linux

package clients

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// Ben loses his only device and logs in again. Anna sees that he could not read the message that waited for him,
// and sends it again. Then he makes a recovery key, logs out, and gets his chats back.
func TestChatBenLogsInAgain(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "4")
	anna, ben := harness.NewScriptedChat(t, s, "anna"), harness.NewScriptedChat(t, s, "ben")
	ben.Run("", 0)
	anna.Run("@ben good morning\n", 0)
	ben.Gets("anna: good morning\n")

	// Without a recovery key.
	ben.Run("/logout ben\n", 1, "this device has the only complete copy", "! not logged out")
	anna.Run("@ben fetch the kids at four\n", 0)
	ben = harness.NewScriptedChat(t, s, "ben")
	ben.Gets("anna: [message that this device cannot decrypt]\n")
	ben.Run("/read anna\n/reset ben\n", 0, "you have a new account key")
	anna.Gets("fetch the kids at four [✓? unreadable: ben could not read it; /to ben, /resend #2 sends it again]\n")
	anna.Run("/to ben\n/history\n/resend\n", 0, "at four [✓? unreadable", "message #2 is on its way to ben again")
	ben.Gets("anna: fetch the kids at four\n")
	ben.Run("/read anna\n@anna will do\n", 0)
	anna.Gets("fetch the kids at four [✓✓◉ read]\n")

	// With one.
	out := ben.Run("/recovery\n/recovery new\n@anna on my way\n", 0, "you have no recovery key")
	key := regexp.MustCompile(`\w{4}(-\w{4}){7}`).FindString(out)
	number := regexp.MustCompile(`\d{5}( \d{5}){11}`).FindString(anna.Run("/safety ben\n", 0))
	ben.Run("/logout\n/logout ben\n", 0, "The vault is up to date", "* ben is logged out\n")
	anna.Run("@ben and buy milk\n", 1, "waiting: ben has no device that could read it")
	anna.Run("@anna this one is not held up\n/logout\n", 0, "you would lose 1 unsent message, which cannot be recovered")

	out = ben.Run("/recover "+key[1:]+"\n/history anna\n", 1, "type /recover KEY; without your recovery key, /reset", "! that key has a typo")
	if strings.Contains(out, "kids") {
		t.Errorf("the logout left the history:\n%s", out)
	}
	ben.Run("/recover "+strings.ToLower(key)+"\n/history anna\n/safety anna\n", 0,
		"this device is approved", "anna: fetch the kids at four\n", "> anna: will do [", "> anna: on my way [", number)
	anna.Run("", 0, "and buy milk [✓")
	ben.Gets("anna: and buy milk\n")
	if harness.FileHolds(t, ben.State, key) == nil || harness.FileHolds(t, ben.State, strings.ToLower(key)) == nil {
		t.Error("the recovery key is in the state directory")
	}
	ben.Run("/recovery new ben\n/recover "+key+"\n/recovery delete\n/recovery delete ben\n/recover "+key+"\n", 1,
		"! that is not this vault's key", "To confirm, type /recovery delete ben\n", "! this account has no vault")
}

// A line must not wait for a user who is logged in, but only on a device without keys.
func TestChatRefusesALineThatNoDeviceCanDecrypt(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "4")
	anna, ben := harness.NewScriptedChat(t, s, "anna"), harness.NewScriptedChat(t, s, "ben")
	ben.Run("", 0)
	anna.Run("@ben good morning\n", 0)
	ben.Gets("anna: good morning\n")
	ben.Run("/logout\n/logout ben\n", 0, "* ben is logged out\n")

	s.ExpectLogin("ben", "correct horse", "ben")
	anna.Run("@ben and buy milk\n", 1, "ben has no device that can read encrypted messages")
}

// The chat erases its history when the device is unlinked, so a new account with the same name sees none of it.
func TestChatErasesHistoryOfUnlinkedDevice(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "4")
	anna, ben := harness.NewScriptedChat(t, s, "anna"), harness.NewScriptedChat(t, s, "ben")
	ben.Run("", 0)
	anna.Run("@ben good morning\n", 0)
	ben.Gets("anna: good morning\n")

	for user, call := range map[string][2]string{"anna": {"DELETE /v1/devices/1", ""}, "ben": {"DELETE /v1/users/ben", `{"password":"correct horse"}`}} {
		if status, answer := s.REST(call[0], harness.LinkDevice(t, s, user, "correct horse"), call[1]); status != http.StatusNoContent {
			t.Fatalf("%s: %d %v", call[0], status, answer)
		}
	}
	harness.NewScriptedChat(t, s, "ben").Run("", 0) // registers the name again
	for _, c := range []harness.ScriptedChat{anna, ben} {
		c.Run("", 0)
		if harness.FileHolds(t, c.State, "good morning") == nil {
			t.Errorf("the files of %s still have the text", c.User)
		}
	}
}
