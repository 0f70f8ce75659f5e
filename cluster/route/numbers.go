package route

// A node number may pass from one gateway to another. Each holder adds a base to its incarnation,
// whose upper half is higher than that of all earlier holders. So the change is handled as a
// restart, and nothing meant for one holder reaches the next.

// holds reports whether an incarnation belongs to a number's holder. If not, the sender has had
// two numbers, and it or this node does not know the second yet. Recording the incarnation under
// the wrong number could make that number's holder look stale for ever.
func (x *Router) holds(number uint16, incarnation uint64) bool {
	if x.cfg.Base != nil && x.cfg.Base(number)>>32 != incarnation>>32 {
		x.cfg.Metrics.drop(dropStale)
		return false
	}
	return true
}

// Renumber sets this node's number and incarnation, and returns the prefix of its ids. The node
// must have no sessions.
func (x *Router) Renumber(number uint16, incarnation uint64) IDPrefix {
	x.directory.Remove(x.self)
	x.directory.Remove(number)
	delete(x.expired, number)
	x.self, x.cfg.Incarnation, x.cfg.Prefix = number, incarnation, NewIDPrefix(number, incarnation)
	return x.cfg.Prefix
}
