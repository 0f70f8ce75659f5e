//go:build linux

package clients

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// The test tries each way to register or log in. Whenever one fails, the chat says what to do.
func TestChatLogin(t *testing.T) {
	s := harness.StartServer(t, "--registration", "invite")
	x := harness.StartTmux(t)
	dir := t.TempDir()
	state := filepath.Join(dir, "a")

	// By invitation.
	a := x.Open("a", harness.ChatCommand(t, s, state))
	a.Answers(`^Name`, "alice")
	a.Answers(`new on this server`, "")
	a.Answers(`call you`, "")
	a.Answers(`Choose a password`, "correct horse")
	a.Answers(`Once more`, "wrong horse!")
	a.Shows(`passwords do not match`)
	a.Answers(`Choose a password`, "correct horse")
	a.Answers(`Once more`, "correct horse")
	a.Shows(`by invitation`)
	a.Answers(`Invitation link or code`, "no-such-code")
	a.Shows(`That invitation does not work`)
	a.Answers(`Invitation link or code`, strings.Fields(s.CtlOutput("invite"))[0])
	a.Shows(`online$`)

	// An account can be open in only one terminal. A second terminal must use another account.
	b := x.Open("b", harness.ChatCommand(t, s, state, "--user", "alice"))
	b.Shows(`alice is open in another rookery chat`, `left with 1`)
	b.Again(harness.ChatCommand(t, s, state))
	b.Answers(`alice is open in another terminal(.*\n)*Name`, "alice")
	b.Answers(`alice is open in another terminal(.*\n)*alice is open in another terminal(.*\n)*Name`, "bob")
	b.Answers(`new on this server`, "")
	b.Key("C-c")
	b.Shows(`left with 0, icanon echo`)

	// A device that is unlinked elsewhere says so, and is linked anew by the password.
	token := harness.LinkDevice(t, s, "alice", "correct horse")
	req, err := http.NewRequestWithContext(t.Context(), http.MethodDelete, s.URL("/v1/devices/1"), nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+token)
	if resp, err := http.DefaultClient.Do(req); err != nil || resp.StatusCode != http.StatusNoContent {
		t.Fatalf("unlink: %v, %v", resp, err)
	}
	a.Shows(`This device was unlinked, so its history is erased`, `left with 0`)
	a.Again(harness.ChatCommand(t, s, state))
	a.Shows(`this device was unlinked`)
	a.Answers(`Password of alice`, "wrong horse!")
	a.Shows(`no such name with that password`)
	a.Answers(`Password of alice`, "correct horse")
	a.Shows(`online$`, `no recipient|device 2 was linked`) // the test's own device has no keys
	a.Typed("/to alice")
	a.Key("Enter")

	// The draft survives SIGHUP, as when an ssh connection drops or a window is closed.
	a.Typed("not lost at all")
	a.Shows(`> not lost at all$`)
	kill(t, a, syscall.SIGHUP)
	a.Shows(`left with 0`)
	a.Again(harness.ChatCommand(t, s, state))
	a.Shows(`> not lost at all$`)

	// First the server is unreachable, and then the account does not exist.
	c := x.Open("c", harness.ChatCommand(t, &harness.Server{T: t, Address: "127.0.0.1:1"}, filepath.Join(dir, "c"), "--user", "carol"), "ROOKERY_PASSWORD=1234567890")
	c.Shows(`connection refused`, `rookery serve`, `left with 1`)
	c = x.Open("c2", harness.ChatCommand(t, s, filepath.Join(dir, "c"), "--user", "carol"))
	c.Answers(`new on this server`, "") // --user names an existing account, unless told otherwise
	c.Answers(`Password of carol`, "1234567890")
	c.Shows(`no such name with that password`)
	c.Key("C-c")
	c.Shows(`left with 0, icanon echo`) // the echo is back

	// Shut.
	shut := harness.StartServer(t, "--registration", "closed")
	d := x.Open("d", harness.ChatCommand(t, shut, filepath.Join(dir, "d"), "--user", "dave", "--register"))
	d.Answers(`call you`, "")
	d.Answers(`Choose a password`, "1234567890")
	d.Answers(`Once more`, "1234567890")
	d.Shows(`does not accept new accounts`, `left with 1`)
}

// If the chosen name is taken, the chat asks for a name again, and the user can still log in.
func TestChatNameTaken(t *testing.T) {
	s := harness.StartServer(t)
	harness.Register(t, s, "alice", "correct horse")
	x := harness.StartTmux(t)
	a := x.Open("a", harness.ChatCommand(t, s, filepath.Join(t.TempDir(), "a")))
	a.Answers(`^Name`, "alice")
	a.Answers(`new on this server`, "y")
	a.Answers(`call you`, "")
	a.Answers(`Choose a password`, "battery staple")
	a.Answers(`Once more`, "battery staple")
	a.Shows(`alice is taken`)
	a.Answers(`Name`, "alice")
	a.Answers(`new on this server`, "n")
	a.Answers(`Password of alice`, "correct horse")
	a.Shows(`alice on .* online$`)
}

// A server whose data was wiped has no accounts. The account stored in this terminal must not lock the user out of that
// server.
func TestChatServerSetUpAnew(t *testing.T) {
	data := filepath.Join(t.TempDir(), "data")
	s := harness.NewServerIn(t, data)
	s.Start()
	s.WaitReady()
	x := harness.StartTmux(t)
	state := filepath.Join(t.TempDir(), "a")
	if _, errs, code := harness.ChatLines(t, s, state, "alice", "correct horse", "@alice a note to myself\n", "--register"); code != 0 {
		t.Fatalf("exit %d: %s", code, errs)
	}
	s.Kill()
	if err := os.RemoveAll(data); err != nil {
		t.Fatal(err)
	}
	s.Restart()
	if _, errs, code := harness.ChatLines(t, s, state, "alice", "correct horse", ""); code == 0 || !strings.Contains(errs, "Try again later") {
		t.Fatalf("with nobody to ask, exit %d: %s", code, errs)
	}
	a := x.Open("a", harness.ChatCommand(t, s, state))
	a.Answers(`Delete this device's keys`, "y")
	a.Answers(`Password of alice`, "correct horse")
	a.Answers(`no such name with that password(.*\n)*Password of alice`, "correct horse")
	a.Answers(`new on this server`, "")
	a.Answers(`call you`, "")
	a.Answers(`Choose a password`, "correct horse")
	a.Answers(`Once more`, "correct horse")
	a.Shows(`alice on .* online$`)
}

// A chat that stays away longer than a token lasts uses its refresh token. It needs no
// password, and is the same device as before.
func TestChatTokenRunsOut(t *testing.T) {
	s := harness.StartServer(t, "--token-life", "2s")
	x := harness.StartTmux(t)
	state := filepath.Join(t.TempDir(), "a")
	if _, errs, code := harness.ChatLines(t, s, state, "alice", "correct horse", "@alice a note to myself\n", "--register"); code != 0 {
		t.Fatalf("exit %d: %s", code, errs)
	}
	later := s.Client(harness.LinkDevice(t, s, "alice", "correct horse")) // expires after the chat's token
	harness.Eventually(t, "the token runs out", func() error {
		if code := harness.ProblemCode(later.Call(t.Context(), http.MethodGet, "/v1/devices", "", nil)); code != "unauthenticated" {
			return fmt.Errorf("the code is %q", code)
		}
		return nil
	})
	a := x.Open("a", harness.ChatCommand(t, s, state))
	a.Shows(`online$`, `you +a note to myself$`)
	token := harness.LinkDevice(t, s, "alice", "correct horse")
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.URL("/v1/devices"), nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+token)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var list struct{ Devices []struct{ Device int } }
	if err := json.NewDecoder(resp.Body).Decode(&list); err != nil || len(list.Devices) != 3 {
		t.Errorf("devices %+v, %v; want the chat's and the test's two", list, err)
	}
}
