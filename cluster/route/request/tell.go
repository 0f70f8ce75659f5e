package request

import nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"

// Tell sends an input that has no response and may be lost, such as typing. It sets the
// connection of from, which is the input's origin. It returns false if the node cannot take
// the input now. Like Ask, it is for any goroutine but the loop.
func (t *Table) Tell(user string, from *nodepb.Origin, in nodepb.Input) bool {
	idPrefix := t.idPrefix()
	if idPrefix == nil {
		return false
	}
	from.Conn = idPrefix.Request(t.lastID.Add(1))
	return t.post(func() { _ = t.tell(user, in) }) // dropped if the shard has no leader, as a session's is
}
