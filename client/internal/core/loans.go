package core

import (
	"maps"
	"slices"
	"strconv"
)

// MaxLent limits the events from the oldest unfinished one to the newest that was handed over.
const MaxLent = 256

// loan is an event that a Fetch with Lend has handed over. Loans end in any order, but the cursor
// moves only over the finished ones at the front.
type loan struct {
	item
	ticket   uint64
	finished bool
}

// Lent counts the events that MaxLent limits.
func (m *Machine) Lent() int { return len(m.inbox.lent) }

// handOver answers the waiting Fetch.
func (in *inbox) handOver(it item) {
	in.fetching = false
	if !in.lending {
		in.current = &it
		in.env.do(Deliver{Event: it.event})
		return
	}
	in.tickets++
	in.lent = append(in.lent, loan{item: it, ticket: in.tickets})
	in.env.do(Deliver{Event: it.event, Ticket: in.tickets})
}

// skip takes an item without showing it, because it is a duplicate or the cipher has it.
func (in *inbox) skip(it item) {
	if !in.lending {
		in.record(it)
		return
	}
	in.deliverDecrypted() // the entry's plaintext goes first, so that the entry's ack waits for it
	in.lent = append(in.lent, loan{item: it})
	in.finishAt(len(in.lent) - 1)
}

func (in *inbox) finish(ticket uint64) {
	if i := slices.IndexFunc(in.lent, func(l loan) bool { return l.ticket == ticket }); i >= 0 {
		in.finishAt(i)
	}
}

func (in *inbox) finishAt(i int) {
	switch l := in.lent[i]; {
	case l.decrypted:
		in.env.cfg.Cipher.Take(countDecrypted(in.lent[:i]))
		in.lent = slices.Delete(in.lent, i, i+1)
	case l.seq == 0 || i == 0:
		in.record(l.item)
		in.lent = slices.Delete(in.lent, i, i+1)
	default:
		// After a restart the server sends this entry again. The cipher could not decrypt it twice.
		in.lent[i].finished, in.done[l.seq] = true, true
		in.env.write(false, Record{Key: doneKey(l.seq), Value: []byte{}})
	}

	for len(in.lent) > 0 && in.lent[0].finished {
		in.record(in.lent[0].item)
		in.lent = slices.Delete(in.lent, 0, 1)
	}
}

// countDecrypted counts the loans that the cipher still holds.
func countDecrypted(loans []loan) (n int) {
	for _, l := range loans {
		if l.decrypted {
			n++
		}
	}
	return n
}

// recallLoans makes the unfinished events the next ones again.
func (in *inbox) recallLoans() {
	for _, l := range slices.Backward(in.lent) {
		if l.finished {
			l.event = nil
		}
		in.putBack(l.item)
	}
	in.lent = nil
}

func doneKey(seq uint64) string { return keyDone + strconv.FormatUint(seq, 10) }

// dropDone forgets the finished entries up to a seq, and returns the records that delete them.
func (in *inbox) dropDone(upTo uint64) (records []Record) {
	if len(in.done) == 0 {
		return nil
	}
	for _, seq := range slices.Sorted(maps.Keys(in.done)) {
		if seq <= upTo {
			delete(in.done, seq)
			records = append(records, Record{Key: doneKey(seq)})
		}
	}
	return records
}
