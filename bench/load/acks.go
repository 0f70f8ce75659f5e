package load

import "time"

// ReceiptWaits is how many times Setup.AckDelay an ack may wait if only receipts arrived, as in the
// Go SDK. Any frame that the device sends earlier carries the ack along.
const ReceiptWaits = 20

// ackStep is the timer resolution; acks due in one step go out in one round.
const ackStep = 5 * time.Millisecond

// ackWheel is a timer wheel of connections that owe an ack.
type ackWheel struct {
	steps [][]int32
	next  int64 // first step not checked yet, counted from the Unix epoch
	count int   // in all steps
}

func newOwed(delay time.Duration) ackWheel {
	return ackWheel{steps: make([][]int32, ReceiptWaits*delay/ackStep+2)}
}

// deferAck schedules an ack for what a connection has just received.
func (e *Engine) deferAck(i int, now int64) {
	c, o := &e.conns[i], &e.owed
	wait := int64(e.setup.AckDelay)
	if wait == 0 || e.setup.AckEach {
		e.soil(i)
		return
	}
	if len(c.touched) == 0 { // receipts
		wait *= ReceiptWaits
	}
	if o.count == 0 {
		o.next = now / int64(ackStep)
	}
	at := min(max((now+wait)/int64(ackStep), o.next), o.next+int64(len(o.steps))-1) // sooner after a stall
	if c.ackAt == 0 || at < c.ackAt {
		c.ackAt = at
		k := at % int64(len(o.steps))
		o.steps[k] = append(o.steps[k], int32(i))
		o.count++
	}
}

// sendDueAcks sends the acks that are due.
func (e *Engine) sendDueAcks(now int64) {
	for o := &e.owed; o.count > 0 && o.next <= now/int64(ackStep); o.next++ {
		due := &o.steps[o.next%int64(len(o.steps))]
		for _, i := range *due {
			if e.conns[i].ackAt == o.next { // otherwise it was sent with another frame
				e.soil(int(i))
			}
		}
		o.count -= len(*due)
		*due = (*due)[:0]
	}
}

// until returns the time until the next ack is due, if there is one.
func (o *ackWheel) until(now int64) (time.Duration, bool) {
	if o.count == 0 {
		return 0, false
	}
	at := o.next
	for len(o.steps[at%int64(len(o.steps))]) == 0 {
		at++
	}
	return time.Duration(at*int64(ackStep) - now), true
}
