package chat

import (
	"bytes"
	"errors"
	"os"
	"strings"
	"testing"
)

// A script sees the outcome of its last command, and a refusal fails the run.
func TestLastCommandOfAScript(t *testing.T) {
	url, _ := startNode(t)
	t.Setenv("ROOKERY_PASSWORD", "correct horse")
	args := []string{"--server", url, "--user", "alice", "--register", "--state", t.TempDir(), "--no-encryption"}
	for _, c := range []struct{ line, want string }{
		{"/name Alice", "* others see you as Alice"},
		{"/name " + strings.Repeat("x", 500), "! name: "},
		{"/block bob", "* blocked bob"},
		{"/unblock bob", "* unblocked bob"},
		{"/who nobody", "! nobody has that name"},
	} {
		var out bytes.Buffer
		err := Run(t.Context(), args, strings.NewReader(c.line), &out, &out)
		if !strings.Contains(out.String(), c.want) || (err != nil) != (c.want[0] == '!') {
			t.Errorf("%.20s: got the error %v, and want %q in\n%s", c.line, err, c.want, &out)
		}
	}
}

// The name's next owner may use the same directory, and finds nothing of the former owner there.
func TestRegisterTakesADeletedNameAgain(t *testing.T) {
	url, _ := startNode(t)
	alice := newPerson(t, url, "alice")
	a, sdk := alice.enter()
	if err := errors.Join(os.WriteFile(a.history(), []byte("of the former owner"), 0o600), sdk.Close()); err != nil {
		t.Fatal(err)
	}
	_, laptop := newPerson(t, url, "alice").enter()
	if err := errors.Join(laptop.DeleteAccount(t.Context(), alice.o.password), laptop.Close()); err != nil {
		t.Fatal(err)
	}

	alice.o.password = "another horse"
	_, sdk = alice.enter()
	defer sdk.Close()
	if _, err := os.Stat(a.history()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the former owner's history is still there: %v", err)
	}
}
