//go:build unix

package hostile

import (
	"context"
	"testing"
	"time"

	"github.com/rookery-im/rookery/internal/processor"
)

// A control that used more CPU than the attack would hide the node's share of the slowdown. One
// that used almost none would blame the node for the attacker's CPU.
func TestControlUsesTheRequestedCPU(t *testing.T) {
	const cores, during = 0.2, time.Second
	ctx, cancel := context.WithTimeout(t.Context(), during)
	defer cancel()
	before := processor.Time()
	s, err := control(cores).run(ctx, &Field{Subnet: 3})
	if err != nil {
		t.Fatal(err)
	}
	took := (processor.Time() - before).Seconds() / during.Seconds()
	// A busy machine may give much less than requested, but the control must never use more.
	if took > 1.25*cores || s.Frames.Load() == 0 {
		t.Errorf("%.3f cores of %.1f, %v", took, cores, s)
	}
}

// On a busy machine the time can be over before the control has started. That must not fail the benchmark.
func TestControlMayStartTooLate(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	if _, err := control(0.2).run(ctx, &Field{Subnet: 3}); err != nil {
		t.Error(err)
	}
}
