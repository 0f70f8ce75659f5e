package poll

// readQueue is a FIFO of connections that have data. A connection is in at most one
// queue at a time, so the connections, open or just closed, bound its length.
type readQueue struct {
	ids  []ID
	head int
}

func (q *readQueue) len() int { return len(q.ids) - q.head }

func (q *readQueue) push(id ID) {
	if len(q.ids) == cap(q.ids) && q.head > len(q.ids)/2 { // reuse the space in front
		q.ids = q.ids[:copy(q.ids, q.ids[q.head:])]
		q.head = 0
	}
	q.ids = append(q.ids, id)
}

func (q *readQueue) pop() ID {
	id := q.ids[q.head]
	q.head++
	if q.head == len(q.ids) {
		q.ids, q.head = q.ids[:0], 0
	}
	return id
}
