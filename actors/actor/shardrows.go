package actor

// ShardRows is the Rows that a Query gets. With Local, it reads a whole shard.
type ShardRows interface {
	Rows
	// NextActor returns the id that follows after among the shard's actors with rows, or ""
	// at the end. Ids are ordered by length, then by bytes.
	NextActor(after string) (string, error)
}
