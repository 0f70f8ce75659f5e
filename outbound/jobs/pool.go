package jobs

import (
	"slices"

	"github.com/rookery-im/rookery/internal/domain/job"
)

// pool shares the workers of one queue among the destinations of its ready jobs. They take turns,
// and none gets more than its share, so a slow one cannot occupy all workers.
type pool struct {
	handler      job.Handler
	handlers     int // counts the changes of handler
	free         int // workers
	share        int
	destinations map[string]*destination // those with a ready or running job
	turns        []*destination          // those with a ready job and less than their share

	// See aside.go.
	successes uint64
	guesses   int
}

type destination struct {
	ready   []*task // oldest first
	running int
	listed  bool // in pool.turns
}

func newPool(workers, share int) pool {
	return pool{free: workers, share: share, destinations: map[string]*destination{}}
}

// add takes a job that is ready.
func (p *pool) add(t *task) {
	d := p.destinations[t.GetDestination()]
	if d == nil {
		d = &destination{}
		p.destinations[t.GetDestination()] = d
	}
	d.ready = append(d.ready, t)
	p.list(d)
}

func (p *pool) list(d *destination) {
	if !d.listed && len(d.ready) > 0 && d.running < p.share {
		d.listed = true
		p.turns = append(p.turns, d)
	}
}

// take reserves a worker for the next job. It returns nil if no job may run now.
func (p *pool) take() *task {
	if p.free == 0 || len(p.turns) == 0 {
		return nil
	}
	d := shift(&p.turns)
	t := shift(&d.ready)
	p.free--
	d.running++
	d.listed = false
	p.list(d)
	return t
}

// release returns the worker of a job.
func (p *pool) release(t *task) {
	d := p.destinations[t.GetDestination()]
	p.free++
	d.running--
	p.list(d)
	if d.running == 0 && len(d.ready) == 0 {
		delete(p.destinations, t.GetDestination())
	}
}

// remove drops the ready jobs of a term.
func (p *pool) remove(tm *term) {
	for name, d := range p.destinations {
		d.ready = slices.DeleteFunc(d.ready, func(t *task) bool { return t.term == tm })
		d.listed = d.listed && len(d.ready) > 0
		if d.running == 0 && len(d.ready) == 0 {
			delete(p.destinations, name)
		}
	}
	p.turns = slices.DeleteFunc(p.turns, func(d *destination) bool { return !d.listed })
}

// shift removes and returns the first element.
func shift[T any](list *[]*T) *T {
	first := (*list)[0]
	(*list)[0] = nil
	*list = (*list)[1:]
	return first
}
