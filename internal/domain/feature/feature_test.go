package feature

import (
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/fault"
)

// A client that is refused must learn that a retry will not help, and what will.
func TestRequireNamesTheCommandThatRaisesTheLevel(t *testing.T) {
	f := Base.Require(Level1, "creating a group")
	if f.GetCode() != string(fault.FailedPrecondition) || f.GetRetryable() {
		t.Errorf("below the level: %v", f)
	}
	for _, want := range []string{"creating a group", "rookery ctl upgrade finalize"} {
		if !strings.Contains(f.GetMessage(), want) {
			t.Errorf("%q lacks %q", f.GetMessage(), want)
		}
	}
	for _, need := range []Level{Base, Level1} {
		if f := Level1.Require(need, "creating a group"); f != nil {
			t.Errorf("level %d at level %d: %v", need, Level1, f)
		}
	}
}
