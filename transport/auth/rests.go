package auth

import (
	"slices"
	"time"
)

// A place that rests is there for a rare client, one whose network has asked no more than
// rareAsks times lately, which is to register and to log in: so people wait for one hash of
// a flood at most. What is left of the rest is added to the next. No more than mostCuts in a
// row are cut short, so that whoever has ever new networks gets no more hashed, nor all turns.
const rareAsks, mostCuts = 2, 3

// longestCut keeps several places from passing on for ever what one of them owes.
const longestCut = time.Second

// rests of the places; guarded by their mu.
type rests struct {
	resting []*rest
	owed    time.Duration // of those that were cut short
	cuts    int           // since one was taken to its end
}

type rest struct {
	timer *time.Timer
	until time.Time
}

// giveAfter gives a place back once it has rested.
func (p *places) giveAfter(d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if d, p.owed = d+p.owed, 0; d == 0 {
		p.giveLocked()
		return
	}
	r := &rest{until: time.Now().Add(d)}
	r.timer = time.AfterFunc(d, func() { p.rested(r) })
	p.resting = append(p.resting, r)
	p.cutLocked()
}

func (p *places) rested(r *rest) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.Index(p.resting, r); i >= 0 { // else it was cut at the last moment
		p.resting, p.cuts = slices.Delete(p.resting, i, i+1), 0
		p.giveLocked()
	}
}

// cutLocked ends a rest for a rare client, where there are both.
func (p *places) cutLocked() {
	if len(p.resting) == 0 || p.cuts >= mostCuts || time.Until(p.resting[0].until) > longestCut {
		return
	}
	for e := p.turns[0].Front(); e != nil; e = e.Next() {
		if l := e.Value.(*line); l.rare {
			r := p.resting[0]
			r.timer.Stop()
			p.resting = slices.Delete(p.resting, 0, 1)
			p.owed += max(1, time.Until(r.until)) // something: only a rest that ends forgives cuts
			p.cuts++
			p.serveLocked(l)
			return
		}
	}
}
