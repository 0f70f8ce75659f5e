package limits

// The event loops of a node.
const (
	Loops          = 1 << ConnLoopBits
	LoopQueueBytes = 32 << 20 // what waits for one loop, from the others
)
