//go:build linux

package operations

import (
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// An operator gives users the URLs that the server prints, so those URLs must be based on --public-url.
func TestPrintedAddressesWorkForUsers(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards=2", "--public-url", "wss://chat.example.org/im/v1/ws", "--registration", "invite")
	s.AwaitLogged("Open https://chat.example.org/im/ in a browser.")
	s.AwaitLogged("public   wss://chat.example.org/im/v1/ws")

	for mode, warns := range map[string]bool{"invite": false, "closed": true} {
		s.Set("registration", mode)
		output, err := s.Operator([]string{"invite"})
		if err != nil || !strings.HasPrefix(output, "https://chat.example.org/im/#/register/") || strings.Contains(output, "registration is closed") != warns {
			t.Errorf("with registration %s: %v: %s", mode, err, output)
		}
	}
}
