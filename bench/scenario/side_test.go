package scenario

import (
	"errors"
	"testing"
	"testing/synctest"
)

// A side waits for the other before each phase, but not for one that has ended.
func TestSidesMeet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second := NewSides()
		met := make(chan error, 2)
		go func() {
			met <- first.meet(t.Context())
			met <- first.meet(t.Context())
		}()
		synctest.Wait()
		if len(met) > 0 {
			t.Fatal("a side went on alone")
		}

		if err := errors.Join(second.meet(t.Context()), <-met); err != nil {
			t.Fatal(err)
		}
		second.Leave()
		if err := <-met; !errors.Is(err, ErrOtherSideEnded) {
			t.Errorf("after the other side has left: %v", err)
		}
	})
}
