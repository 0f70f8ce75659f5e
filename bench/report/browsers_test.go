package report

import (
	"strings"
	"testing"
)

func TestScreenOfBrowsers(t *testing.T) {
	screen := func(b Browsers, restart Restart) string {
		r := New("browsers")
		r.Browsers, r.Restart = &b, restart
		var out strings.Builder
		if err := Screen(&out, r); err != nil {
			t.Fatal(err)
		}
		return out.String()
	}
	noneRefused, moved := Figure{Name: "browsers.stayersShedSends"}.Label(), Figure{Name: "restart.movedPerSecond"}.Label()

	whole := screen(Browsers{LoopBusy: 0.5, StayersLongestWaitMs: 400}, Restart{MovedPerSecond: 700})
	if !strings.Contains(whole, noneRefused) || !strings.Contains(whole, moved) {
		t.Errorf("a whole run lacks its restart, or that no send was refused:%s", whole)
	}
	if interrupted := screen(Browsers{LoopBusy: 0.5}, Restart{}); strings.Contains(interrupted, noneRefused) {
		t.Errorf("an interrupted run has a figure of a step that it has not run:%s", interrupted)
	}
}
