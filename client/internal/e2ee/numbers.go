package e2ee

import "slices"

const (
	// A restore of the server raises the bits of an order above eraShift.
	eraShift = 22
	gapsKept = 8
)

// gap is a run of a sender's numbers of which none was accepted. It includes neither end.
type gap struct{ After, Before uint64 }

func (g gap) has(number uint64) bool { return g.After < number && number < g.Before }

// gapsRecord holds the numbers that a sender passed over at each restore of the server. A newer
// backup may still bring their messages. A server that invents a restore can thus deliver a message
// late, but never twice.
type gapsRecord struct {
	Era  uint64
	Gaps []gap
}

func lastKey(from Address, c Conversation) string {
	return prefixLast + from.String() + "/" + c.String()
}

func gapsKey(from Address, c Conversation) string {
	return prefixGaps + from.String() + "/" + c.String()
}

// loadNumbers notes which numbers are new as an entry arrives. Later entries may be accepted before it.
func (e *entry) loadNumbers(s *store) {
	var r gapsRecord
	s.get(lastKey(e.In.From, e.In.Conversation), &e.Floor)
	s.get(gapsKey(e.In.From, e.In.Conversation), &r)
	e.Gaps = r.Gaps
}

// isNew reports whether no message with this number can have been accepted before the entry arrived.
func (e *entry) isNew(number uint64) bool {
	return number > e.Floor || slices.ContainsFunc(e.Gaps, func(g gap) bool { return g.has(number) })
}

// useNumber records the number of the entry's accepted message.
func (e *entry) useNumber(s *store, number uint64) {
	from, c := e.In.From, e.In.Conversation
	var last uint64
	s.get(lastKey(from, c), &last)
	s.put(lastKey(from, c), max(last, number))

	var r gapsRecord
	s.get(gapsKey(from, c), &r)
	switch i, era := slices.IndexFunc(r.Gaps, func(g gap) bool { return g.has(number) }), e.In.Order>>eraShift; {
	case i >= 0:
		r.Gaps[i].After = number
	case era > r.Era && number > last:
		r.Era, r.Gaps = era, append(r.Gaps[max(0, len(r.Gaps)+1-gapsKept):], gap{last, number})
	default:
		return
	}
	s.put(gapsKey(from, c), r)
}
