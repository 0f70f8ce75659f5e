package agent

import (
	"errors"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/cluster/peer"
)

// The operator must be sent to the cause, and to the meta group only if nothing else is wrong.
func TestLinkObstacle(t *testing.T) {
	linked, untrusted := peer.State{Out: true, In: true}, peer.State{Err: peer.ErrUntrusted}
	for want, states := range map[string][2]peer.State{
		"no reachable leader":            {untrusted, linked},
		"If all of those were replaced":  {untrusted, untrusted},
		"this node's peer address, own":  {linked, {Out: true}},
		"not at its peer address, there": {linked, {In: true, Err: errors.New("timeout")}},
		"refused: get a token":           {{}, {Err: peer.ErrForeignKey, Refused: true, Advice: "get a token"}},
		"Check the clocks":               {{}, {Err: errors.New("tls: expired certificate")}},
	} {
		if got, _ := linkObstacle([]contact{{"here", states[0]}, {"there", states[1]}}, "own"); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
