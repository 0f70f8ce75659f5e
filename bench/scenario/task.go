package scenario

import (
	"context"
	"time"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/machine"
	"github.com/rookery-im/rookery/bench/report"
)

// Task is a phase that ends when some work is done, such as storing a number of messages. Its
// duration comes from the workers' own timestamps.
type Task struct {
	Name    string
	Start   func(ctx context.Context) error
	Done    func(s load.Status) bool
	Took    func(s load.Status) (from, to int64) // Unix ns
	Timeout time.Duration
	// Of selects the messages that CPU, bytes and rate refer to.
	Of Counted
}

// Counted is what a task's messages are.
type Counted uint8

// What is counted.
const (
	Accepted Counted = iota
	Delivered
)

func (c Counted) of(a, b load.Status) uint64 {
	if c == Delivered {
		return b.Tally.Delivered - a.Tally.Delivered
	}
	return b.Tally.Accepted - a.Tally.Accepted
}

// stuck is how long a task may make no progress before it is abandoned.
const stuck = 20 * time.Second

// Do runs a task. Latencies cover the messages scheduled since it began.
func (w *World) Do(ctx context.Context, t Task) (report.Phase, error) {
	w.env.timeline.enter(w, t.Name, true)
	if _, err := w.fleet.All(ctx, load.Order{Mark: true}); err != nil {
		return report.Phase{}, err
	}
	before, err := w.sample(ctx)
	if err != nil {
		return report.Phase{}, err
	}
	if err := t.Start(ctx); err != nil {
		return report.Phase{}, err
	}
	if t.Timeout == 0 {
		t.Timeout = 3 * time.Minute
	}
	began, anonymous := time.Now().UnixNano(), before.process.Anonymous
	st, err := w.wait(ctx, t.Name, t.Timeout, func(s load.Status) bool {
		if p, err := w.env.Node.Process(nil); err == nil { // the last sample reports an error that persists
			anonymous = max(anonymous, p.Anonymous)
		}
		// If progress stops, the ledger reports what is missing.
		moved := max(began, s.LastAnswered, s.LastDelivered, s.LastDrained)
		return t.Done(s) || s.Live >= s.Wanted && s.Now-moved > int64(stuck)
	})
	if err != nil {
		return report.Phase{}, err
	}
	after, err := w.sample(ctx)
	if err != nil {
		return report.Phase{}, err
	}
	w.env.vet(&before, &after)
	seen := sample{process: machine.Process{Anonymous: anonymous}}
	seen.notePauses(before, after)
	p := phase(before, after, seen)
	p.Name, p.Beside = t.Name, w.env.Side != nil
	p.Messages = t.Of.of(before.load, after.load)
	from, to := t.Took(st)
	if p.Seconds = time.Duration(to - from).Seconds(); p.Seconds > 0 {
		p.Rate = float64(p.Messages) / p.Seconds
		p.DeliveriesPerSecond = float64(Delivered.of(before.load, after.load)) / p.Seconds
	}
	perMessage(&p, before, after)
	replies, err := w.fleet.All(ctx, load.Order{Report: true})
	if err != nil {
		return p, err
	}
	r := load.Merge(replies)
	h := histograms(&p, r)
	if st.LastDrained > before.load.LastDrained {
		h[report.Hello] = r.Hello
	}
	w.env.setLatencies(&p, h)
	w.env.Printf("%s: %.2f s, %d messages", t.Name, p.Seconds, p.Messages)
	return p, nil
}

// drive makes a cohort's flows send, as the start of a task.
func (w *World) drive(group int, d load.Drive) func(context.Context) error {
	return func(ctx context.Context) error {
		return w.driveAll(ctx, PhaseSpec{Name: "drive", Group: group, Drive: d})
	}
}

// halt ends sending.
func (w *World) halt(ctx context.Context) error {
	_, err := w.fleet.All(ctx, load.Order{Halt: true})
	return err
}
