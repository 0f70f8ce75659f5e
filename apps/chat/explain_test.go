package chat

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/client"
	"github.com/rookery-im/rookery/internal/domain/fault"
)

// The chat reads a ban's end from the server's text, so the two must agree.
func TestExplainBan(t *testing.T) {
	end := time.Date(2999, time.June, 15, 12, 30, 0, 0, time.Local)
	for until, want := range map[uint64]string{0: "has banned this account", uint64(end.UnixMilli()): "until 15 Jun 2999, 12:30"} {
		err := fmt.Errorf("%w: %s", client.ErrUnauthenticated, fault.Banned(until).GetMessage())
		if got := explain(err); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
