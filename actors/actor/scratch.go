package actor

// Scratch is memory that one step after another uses for its Output. Mutations may be in it, because the host
// encodes them before the next step. Nothing that an effect refers to may be: effects wait for their batch.
// It saves a group delivery over a tenth of the bytes that e2e/costs counts for resident users.
type Scratch struct{ byType []any }

// Reuse returns the scratch's T as the last step has left it. If s is nil, it returns a new one.
func Reuse[T any](s *Scratch) *T {
	if s == nil {
		return new(T)
	}
	for _, kept := range s.byType {
		if v, ok := kept.(*T); ok {
			return v
		}
	}
	v := new(T)
	s.byType = append(s.byType, v)
	return v
}

// Spare is space in a Scratch for a value of which most steps need one at most.
type Spare[T any] struct {
	value T
	taken bool
}

// Take returns a zero T, which is a new one if the spare is in use.
func (s *Spare[T]) Take() *T {
	if s.taken {
		return new(T)
	}
	s.taken = true
	return &s.value
}

// Release takes the value back, for the next step.
func (s *Spare[T]) Release() {
	if s.taken {
		*s = Spare[T]{}
	}
}
