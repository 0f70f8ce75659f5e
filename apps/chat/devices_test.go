package chat

import (
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/client"
	"github.com/rookery-im/rookery/internal/domain/limits"
)

// No other device is logged out unless the user says yes at a terminal.
func TestLoggingOutOthersNeedsAYes(t *testing.T) {
	url, _ := startNode(t)
	alice := newPerson(t, url, "alice")
	session := alice.sit()
	session.until("alice is online", session.settled)
	session.leave()
	for range limits.Devices - 1 {
		c, err := client.Open(t.Context(), client.Config{URL: url, User: "alice", Password: alice.o.password})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
	}

	script := []string{"--server", url, "--user", "alice", "--state", t.TempDir()}
	t.Setenv("ROOKERY_PASSWORD", alice.o.password)
	if err := Run(t.Context(), script, strings.NewReader("y\n"), io.Discard, io.Discard); !errors.Is(err, errDeclined) {
		t.Errorf("one device too many, in a pipe: %v", err)
	}

	flow := &loginFlow{console: newConsole(strings.NewReader(""), nil, io.Discard), state: alice.state, given: options{server: url, user: "alice"}}
	a, sdk, err := flow.enter(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer sdk.Close()
	for _, typed := range []string{"\n", "yellow password\n"} {
		flow.console = newConsole(strings.NewReader(typed), nil, io.Discard)
		flow.console.file = os.Stdin // makes the console treat its input as a terminal
		if err := flow.changePassword(t.Context(), a, sdk); !errors.Is(err, errDeclined) {
			t.Errorf("a change of the password after %q: %v", typed, err)
		}
	}
}
