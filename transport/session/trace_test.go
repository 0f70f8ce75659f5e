package session

import (
	"fmt"
	"slices"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/observe"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// A trace shows each close once, with its first cause, and none of the client's text.
func TestTraceOfAConnection(t *testing.T) {
	for want, end := range map[string]func(*scene){
		"closed 1006 lost":                   func(*scene) {},
		"closed 1012 the node is restarting": func(s *scene) { s.g.GoAway(7, 0, nil, false) },
		"closed 4100 a malformed frame":      func(s *scene) { s.write("a secret") },
		"closed 4102 elsewhere":              func(s *scene) { s.reply(&nodepb.Kick{Session: 5, Code: 4102, Reason: "elsewhere"}) },
	} {
		s, tracer := newScene(t, nil), &observe.Tracer{}
		s.g.UseTracer(tracer)
		trace, err := tracer.Start("alice")
		if err != nil {
			t.Fatal(err)
		}
		s.attach()
		end(s)
		s.g.NoteClose(7, 1006, "lost")
		s.g.Closed(7)

		var got []string
		for _, e := range trace.Take() {
			if e.Device == 1 {
				got = append(got, fmt.Sprintf("%s %d %s", e.What, e.Code, e.Reason))
			}
		}
		if !slices.Equal(got, []string{"connected 0 ", want}) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
