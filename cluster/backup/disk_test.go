package backup

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/testing/waittest"
)

// The lease checks the directory every few seconds, also while its file system hangs.
func TestChecksOfAHungDiskDoNotPileUp(t *testing.T) {
	began, answer := make(chan struct{}), make(chan struct{})
	d := &Disk{Dir: Directory(t.TempDir()), Remember: func() error { return nil }}
	d.Present = func() {
		close(began)
		<-answer
	}
	first := make(chan error)
	go func() { first <- d.check(t.Context()) }()
	<-began
	defer func() {
		close(answer)
		if err := <-first; err != nil {
			t.Error(err)
		}
	}()

	for range 20 {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Millisecond)
		if d.check(ctx) == nil {
			t.Error("a check has passed while the disk hangs")
		}
		cancel()
	}
	waittest.For(t, "only the first check is left", func() error {
		stacks := make([]byte, 1<<20)
		if n := strings.Count(string(stacks[:runtime.Stack(stacks, true)]), "(*Disk).check.func"); n > 1 {
			return fmt.Errorf("%d checks are blocked", n)
		}
		return nil
	})
}
