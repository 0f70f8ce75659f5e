package scenario

import (
	"context"
	"errors"
)

// Side is one of two runs of a scenario whose phases happen at the same time.
type Side struct {
	second          bool
	meeting         chan struct{}
	left, otherLeft chan struct{}
}

// ErrOtherSideEnded means that a run cannot go on, because the one beside it has ended early.
var ErrOtherSideEnded = errors.New("the run on the other binary has ended")

// NewSides returns two sides that wait for each other.
func NewSides() (first, second *Side) {
	meeting, a, b := make(chan struct{}), make(chan struct{}), make(chan struct{})
	return &Side{meeting: meeting, left: a, otherLeft: b}, &Side{second: true, meeting: meeting, left: b, otherLeft: a}
}

// Leave tells the other side that this run has ended.
func (s *Side) Leave() { close(s.left) }

// meet returns once the other side has called it too. A run without sides does not wait.
func (s *Side) meet(ctx context.Context) error {
	if s == nil {
		return nil
	}
	select {
	case s.meeting <- struct{}{}:
	case <-s.meeting:
	case <-s.otherLeft:
		return ErrOtherSideEnded
	case <-ctx.Done():
		return ctx.Err()
	}
	return nil
}
