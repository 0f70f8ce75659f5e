package node

import "time"

// longRound is how long a round may take once all are heard, its sync aside. Where one took
// longer, and others have said something meanwhile, the node is behind.
const longRound = time.Millisecond

// Each round in which the node is behind presses it for pressedFor longer, up to pressedMost from then.
const (
	pressedFor  = 25 * time.Millisecond
	pressedMost = 500 * time.Millisecond
)

// pressure says whether the node has much to do. Acks and receipts wait then, for their limits
// at most, and those that follow each other become one. A busy node catches up all the time, for
// moments, and what it did about them in each would put it behind again; so the pressure adds up,
// and lasts while some forty rounds a second are behind. One late round of a quiet node is soon forgotten.
type pressure struct {
	until  time.Time
	behind bool // the last round was: the next is pressed, however long it takes to hear everybody
}

// note the end of a round.
func (p *pressure) note(end time.Time, behind bool) {
	if p.behind = behind; behind {
		left := max(p.until.Sub(end), 0)
		p.until = end.Add(min(left+pressedFor, pressedMost))
	}
}

func (p *pressure) lasts(now time.Time) bool { return p.behind || now.Before(p.until) }
