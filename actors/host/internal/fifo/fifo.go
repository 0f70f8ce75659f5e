// Package fifo uses slices as queues that are mostly empty or short.
package fifo

// Shift removes and returns the first element. An empty queue keeps no memory.
func Shift[T any](queue *[]T) T {
	q := *queue
	m := q[0]
	clear(q[:1])
	if *queue = q[1:]; len(q) == 1 {
		*queue = nil
	}
	return m
}

// AppendInline appends to a queue that is mostly short. An empty one starts again in its owner's inline space.
func AppendInline[T any](queue, inline []T, v T) []T {
	if len(queue) == 0 {
		return append(inline[:0], v)
	}
	longer := append(queue, v) // the capacities are compared
	if cap(longer) != cap(queue) {
		clear(inline) // the queue has moved
	}
	return longer
}
