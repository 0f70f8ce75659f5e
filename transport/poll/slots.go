package poll

// MaxIndex bounds slot indices. Higher indices are left for other backends.
const MaxIndex = 1<<(indexBits-1) - 1

// maxGeneration is the last that an ID has room for.
const maxGeneration = 1<<generationBits - 1

// restingSlots is how many slots must be freed after a slot before that is taken again.
const restingSlots = 16_384

// Slots hands out indices with generations, and takes them back. The zero
// value is ready.
//
// A heavily loaded event loop accepts more connections in a year than there are IDs, so the generations wrap around. An
// ID is reused only after 2,048 * restingSlots connections. That is 33 million connections, which takes hours at any
// connection rate.
type Slots struct {
	generations Pages[uint32] // of the slot's present or next holder; even: free
	free        []uint32      // the oldest first
	fresh       uint32        // indices from here on were never given out
}

// Take returns a new ID, or false if the table is full.
func (s *Slots) Take() (ID, bool) {
	var i uint32
	switch {
	case len(s.free) > restingSlots:
		i, s.free = s.free[0], s.free[1:]
	case s.fresh < MaxIndex:
		i = s.fresh
		s.fresh++
	default:
		return 0, false
	}
	g := s.generations.Reach(i)
	*g++ // odd: taken
	return MakeID(i, *g), true
}

// Holds says whether the ID is taken and has not been given back.
func (s *Slots) Holds(id ID) bool {
	i := id.Index()
	return i < s.fresh && id.Generation()&1 == 1 && *s.generations.At(i) == id.Generation()
}

// Give takes an ID back.
func (s *Slots) Give(id ID) {
	if !s.Holds(id) {
		return
	}
	g := s.generations.At(id.Index())
	*g = (*g + 1) & maxGeneration
	s.free = append(s.free, id.Index())
}

// At is the ID that holds an index now, if any does.
func (s *Slots) At(i uint32) (ID, bool) {
	if i >= s.fresh {
		return 0, false
	}
	g := *s.generations.At(i)
	return MakeID(i, g), g&1 == 1
}

// Fresh is one more than the highest index ever given.
func (s *Slots) Fresh() uint32 { return s.fresh }

// Taken is how many IDs are held.
func (s *Slots) Taken() int { return int(s.fresh) - len(s.free) }
