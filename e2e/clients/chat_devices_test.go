//go:build linux

package clients

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// Bob installs the chat while he has ten devices and a message waits. He stays away until
// his mailbox is full, and then changes his password to log the others out.
func TestChatDevices(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--mailbox-entries", "16")
	made := s.BulkUsers(`{"user":"bob","password":"correct horse","devices":10}`, `{"user":"alice"}`)
	alice, phone := s.Client(made[1].Devices[0].Token), made[0].Devices[9].Token
	ackAll := func() {
		_, page := s.REST("GET /v1/messages", phone, "")
		s.REST("POST /v1/messages/ack", phone, fmt.Sprintf(`{"seq":%q}`, page["next"]))
	}
	alice.Send(t, "bob", "waiting")
	x, state := harness.StartTmux(t), filepath.Join(t.TempDir(), "state")
	chat := func(name, pipe, flag string) *harness.Pane {
		return x.Open(name, pipe+"ROOKERY_PASSWORD='correct horse' "+harness.ChatCommand(t, s, state, "--user", "bob", flag))
	}
	chat("script", "yes | ", "--line").Shows(`left with 1`)
	first := chat("first", "", "--line")
	first.Answers(`Go on`, "y")
	first.Shows(`had 10 devices`)
	first.Shows(`waiting`)
	first.Typed("/quit")
	first.Key("Enter")
	first.Shows(`left with 0`)

	for i := range 6 {
		ackAll()
		alice.Send(t, "bob", fmt.Sprint("message ", i))
	}
	second := chat("second", "true | ", "--line")
	second.Shows(`skipped here: 2\b`)
	second.Shows(`left with 0`)

	third := chat("third", "", "--change-password")
	third.Answers(`Go on`, "y")
	third.Answers(`Choose a password`, "battery staple")
	third.Answers(`Once more`, "battery staple")
	third.Shows(`other devices are logged out`)
	if status, _ := s.REST("GET /v1/devices", phone, ""); status != 401 {
		t.Errorf("the phone gets %d", status)
	}
}
