package scenario

import (
	"flag"
	"testing"

	eventloop "github.com/rookery-im/rookery/transport/poll"
)

// A run that cannot fit must be refused at once, and not after twenty minutes of connecting.
func TestBrowsersFitIntoTheGenerator(t *testing.T) {
	for sessions, valid := range map[int]bool{5_000_000: true, eventloop.MaxIndex - probes + 1: false} {
		var b Browsers
		b.Flags(flag.NewFlagSet("browsers", flag.ContinueOnError))
		b.Sessions = sessions
		if err := b.Validate(); (err == nil) != valid {
			t.Errorf("%d sessions: got %v", sessions, err)
		}
	}
}
