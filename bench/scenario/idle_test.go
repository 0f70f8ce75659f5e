package scenario

import (
	"strings"
	"testing"

	"github.com/rookery-im/rookery/bench/report"
)

// Memory that has shrunk, or barely grown, gives a note and no figure that could meet a bound.
func TestSmallGrowthIsLeftOut(t *testing.T) {
	const figure = "browsers.openChatBytes"
	bound, err := report.ParseRequirement(figure + "<1e9")
	if err != nil {
		t.Fatal(err)
	}
	for bytes, leftOut := range map[float64]bool{-13e6: true, 0: true, 5e4: true, 30e6: false} {
		r := report.New("browsers")
		r.Browsers = &report.Browsers{OpenChatBytes: growth(r, figure, bytes)}
		noted, missed := strings.Contains(strings.Join(r.Notes, " "), figure+" is omitted"), bound.Check(r) != nil
		if noted != leftOut || missed != leftOut {
			t.Errorf("%g: got %g, with the notes %q", bytes, r.Browsers.OpenChatBytes, r.Notes)
		}
	}
}
