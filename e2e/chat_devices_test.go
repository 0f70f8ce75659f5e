//go:build e2e

package e2e

import (
	"fmt"
	"path/filepath"
	"testing"
)

// Bob installs the chat while he has ten devices and a message waits. He stays away until
// his mailbox is full, and then changes his password to log the others out.
func TestChatDevices(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--mailbox-entries", "16")
	made := s.bulkUsers(`{"user":"bob","password":"correct horse","devices":10}`, `{"user":"alice"}`)
	alice, phone := s.client(made[1].Devices[0].Token), made[0].Devices[9].Token
	ackAll := func() {
		_, page := s.rest("GET /v1/messages", phone, "")
		s.rest("POST /v1/messages/ack", phone, fmt.Sprintf(`{"seq":%q}`, page["next"]))
	}
	alice.send(t, "bob", "waiting")
	x, state := startTmux(t), filepath.Join(t.TempDir(), "state")
	chat := func(name, pipe, flag string) *pane {
		return x.open(name, pipe+"ROOKERY_PASSWORD='correct horse' "+chatCommand(t, s, state, "--user", "bob", flag))
	}
	first := chat("first", "true | ", "--line")
	first.shows(`had 10 devices`)
	first.shows(`waiting`)
	first.shows(`left with 0`)

	for i := range 6 {
		ackAll()
		alice.send(t, "bob", fmt.Sprint("message ", i))
	}
	second := chat("second", "true | ", "--line")
	second.shows(`skipped here: 2\b`)
	second.shows(`left with 0`)

	third := chat("third", "", "--change-password")
	third.answers(`Choose a password`, "battery staple")
	third.answers(`Once more`, "battery staple")
	third.shows(`other devices are logged out`)
	if status, _ := s.rest("GET /v1/devices", phone, ""); status != 401 {
		t.Errorf("the phone gets %d", status)
	}
}
