package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rookery-im/rookery/bench/machine"
	"github.com/rookery-im/rookery/bench/report"
)

// errStoresNothing means that a scenario needs storage, which the peer lacks.
var errStoresNothing = errors.New("this scenario needs a server that stores messages")

const (
	connectTimeout = 3 * time.Minute
	drainQuiet     = 20 * time.Second // a drain ends after this long without a delivery
	noticeDelay    = time.Second      // for a server to see that a client has gone
)

// inPairs: users 2i and 2i+1 send to each other.
func inPairs(users int) []int32 {
	partner := make([]int32, users)
	for i := range partner {
		partner[i] = int32(i ^ 1)
	}
	return partner
}

// oneWay: the first half sends to the second, one to one.
func oneWay(recipients int) []int32 {
	partner := make([]int32, 2*recipients)
	for i := range partner {
		partner[i] = int32((i + recipients) % (2 * recipients))
	}
	return partner
}

func upTo(from, to int) []int {
	out := make([]int, 0, to-from)
	for i := from; i < to; i++ {
		out = append(out, i)
	}
	return out
}

// createUsers creates the clients, and their accounts on the server. The users from index
// recipients on receive messages.
func (b *bench) createUsers(partner []int32, senders, recipients int) error {
	return b.createClients(b.peer.newProtocol, partner, senders, recipients)
}

func (b *bench) createClients(newProtocol func(users int) protocol, partner []int32, senders, recipients int) (err error) {
	p := b.peer
	began := time.Now()
	if p.prepare != nil {
		if err := p.prepare(b.cluster, upTo(0, len(partner)), upTo(recipients, len(partner))); err != nil {
			return err
		}
	}
	b.logf("%d users created in %.1f s", len(partner), time.Since(began).Seconds())
	b.fleet, err = newFleet(newProtocol(len(partner)), b.cluster.addresses(), partner, senders, b.opts.payload, b.opts.atOnce, b.opts.seed)
	return err
}

func (b *bench) connect(ctx context.Context, from, to int) error {
	b.fleet.want(from, to)
	if err := b.fleet.connected(ctx, connectTimeout); err != nil {
		return err
	}
	b.logf("%d connected in %.2f s", to-from, time.Duration(b.fleet.lastReady-b.fleet.firstDial).Seconds())
	return nil
}

// pairs is the scenario of that name.
func pairs(ctx context.Context, b *bench, r *report.Result) error {
	n := b.opts.users
	if err := b.createUsers(inPairs(n), n, 0); err != nil {
		return err
	}
	if err := b.connect(ctx, 0, n); err != nil {
		return err
	}
	one, err := b.runDrive(ctx, "window 1", drive{window: 1, closes: b.opts.closes})
	if err != nil {
		return err
	}
	r.Phases, r.Window1 = append(r.Phases, one), &one
	r.Closes = b.opts.closes.String()
	if b.opts.openRate > one.Rate {
		// Its latencies would be those of a growing queue.
		r.Note("latency was not measured at %s messages/s, because the server handles only %s messages/s with 1 in flight", report.Number(b.opts.openRate), report.Number(one.Rate))
	} else if rate := cmp.Or(b.opts.openRate, b.opts.open*one.Rate); rate > 0 {
		open, err := b.runDrive(ctx, fmt.Sprintf("open loop, %s/s", report.Number(rate)), drive{rate: rate})
		if err != nil {
			return err
		}
		r.Phases = append(r.Phases, open)
		r.OpenLoop = &open
		r.SentMs, r.DeliverMs, r.ReceiptMs = open.SentMs, open.DeliverMs, open.ReceiptMs
	}
	eight, err := b.runDrive(ctx, "window 8", drive{window: 8, closes: b.opts.closes})
	if err != nil {
		return err
	}
	r.Phases, r.Window8 = append(r.Phases, eight), &eight
	r.Rate, r.ServerCPUPerMillion, r.ClientCPUPerMillion = eight.Rate, eight.ServerCPUPerMillion, eight.ClientCPUPerMillion
	r.DeliveriesPerSecond, r.BytesWrittenPerMessage = eight.DeliveriesPerSecond, eight.BytesWrittenPerMessage
	return nil
}

// offline stores messages for offline users and then connects them. With --kill, the server is
// killed in between.
func offline(ctx context.Context, b *bench, r *report.Result) error {
	if b.peer.stores == storesNothing {
		return fmt.Errorf("offline: %s: %w", b.peer.name, errStoresNothing)
	}
	n := b.opts.recipients
	if err := b.createUsers(oneWay(n), n, n); err != nil {
		return err
	}
	if b.peer.introduced == bySession {
		if err := b.connect(ctx, n, 2*n); err != nil {
			return err
		}
		b.fleet.cut(n, 2*n)
		if err := b.fleet.runFor(ctx, noticeDelay); err != nil {
			return err
		}
	}
	if err := b.connect(ctx, 0, n); err != nil {
		return err
	}
	f, all := b.fleet, uint64(n*b.opts.messages)
	var began int64
	stored, err := b.do(ctx, task{
		name: "store",
		start: func() {
			began = f.now()
			f.begin(drive{window: b.opts.window, closes: atSent, limit: b.opts.messages}, 0)
		},
		done: func() bool { return f.book.tally.Accepted+f.book.tally.Refused >= all },
		took: func() (int64, int64) { return began, f.lastAccepted },
	})
	if err != nil {
		return err
	}
	f.halt()
	r.Phases = append(r.Phases, stored)
	r.StoreRate, r.ServerCPUPerMillion, r.ClientCPUPerMillion, r.SentMs = stored.Rate, stored.ServerCPUPerMillion, stored.ClientCPUPerMillion, stored.SentMs
	if b.opts.crash == killed {
		if err := b.crash(ctx, r, n); err != nil {
			return err
		}
	}
	drained, err := b.do(ctx, task{
		name: "drain", of: ofDelivered,
		start: func() { f.want(n, 2*n) },
		done: func() bool {
			return f.live == f.wanted && (f.book.tally.Delivered >= all || f.now()-max(f.lastArrived, f.lastReady) > int64(drainQuiet))
		},
		took: func() (int64, int64) { return f.firstDial, max(f.lastArrived, f.lastReady) },
	})
	if err != nil {
		return err
	}
	r.Phases = append(r.Phases, drained)
	r.DrainRate = drained.Rate
	if b.opts.crash == killed {
		r.Note("%d of %d accepted messages survived a kill -9 that came %v after the last acknowledgement", f.book.tally.Delivered, f.book.tally.Accepted, b.opts.killAfter)
	}
	if b.opts.crash == killed {
		return nil // the drain has already waited, so open messages are lost
	}
	return f.settle(ctx, time.Minute)
}

// crash kills the server, starts it again, and has the senders connect again.
func (b *bench) crash(ctx context.Context, r *report.Result, senders int) error {
	if err := b.fleet.runFor(ctx, b.opts.killAfter); err != nil {
		return err
	}
	if err := b.cluster[0].kill(); err != nil {
		return err
	}
	b.fleet.cut(0, senders)
	began := time.Now()
	if err := b.cluster[0].start(ctx); err != nil {
		return err
	}
	r.RecoverSeconds = time.Since(began).Seconds()
	b.logf("killed the server; it accepted connections %.2f s after the restart", r.RecoverSeconds)
	return b.connect(ctx, 0, senders)
}

// memoryUse is the memory of the server and of the kernel.
type memoryUse struct{ resident, kernel float64 }

func (b *bench) readMemory() (memoryUse, error) {
	p, err := b.cluster.usage()
	return memoryUse{float64(p.Resident), float64(machine.KernelMemory())}, err
}

// idle holds idle sessions and measures their memory.
func idle(ctx context.Context, b *bench, r *report.Result) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(b.opts.rest / 4):
	}
	base, err := b.readMemory()
	if err != nil {
		return err
	}
	n := b.opts.sessions
	if err := b.createUsers(inPairs(n), n, 0); err != nil {
		return err
	}
	if err := b.connect(ctx, 0, n); err != nil {
		return err
	}
	if err := b.fleet.runFor(ctx, b.opts.rest); err != nil {
		return err
	}
	full, err := b.readMemory()
	if err != nil {
		return err
	}
	r.Sessions = n
	r.BytesPerSession = (full.resident - base.resident) / float64(n)
	// Both ends of each connection are in this kernel.
	r.KernelBytesPerSession = (full.kernel - base.kernel) / float64(n) / 2
	b.logf("resident %s MiB before, %s MiB with %d sessions", report.Number(base.resident/(1<<20)), report.Number(full.resident/(1<<20)), n)
	each, err := b.oneToEach(ctx, n)
	if err != nil {
		return err
	}
	r.Phases = append(r.Phases, each)
	r.SentMs, r.DeliverMs = each.SentMs, each.DeliverMs
	return nil
}

// oneToEach has every user send one message and receive one.
func (b *bench) oneToEach(ctx context.Context, n int) (report.Phase, error) {
	f := b.fleet
	var began int64
	want := f.book.tally.Receipted + uint64(n)
	p, err := b.do(ctx, task{
		name:  "one to each",
		start: func() { began = f.now(); f.begin(drive{window: 1, limit: 1}, 0) },
		done:  func() bool { return f.book.tally.Receipted >= want },
		took:  func() (int64, int64) { return began, max(f.lastAccepted, f.lastArrived) },
	})
	f.halt()
	return p, err
}

// storm cuts all connections at once and has all of them come back.
func storm(ctx context.Context, b *bench, r *report.Result) error {
	n := b.opts.sessions
	if err := b.createUsers(inPairs(n), n, 0); err != nil {
		return err
	}
	if err := b.connect(ctx, 0, n); err != nil {
		return err
	}
	if _, err := b.oneToEach(ctx, n); err != nil {
		return err
	}
	f := b.fleet
	back, err := b.do(ctx, task{
		name:  "storm",
		start: func() { f.cut(0, n); f.want(0, n) },
		done:  func() bool { return f.live == n },
		took:  func() (int64, int64) { return f.firstDial, f.lastReady },
	})
	if err != nil {
		return err
	}
	back.HelloMs = f.latencies.hello.Quantiles()
	if f.live != n {
		r.Invalidate("only %d of %d clients reconnected", f.live, n)
	}
	r.Sessions, r.RecoverSeconds = n, back.Seconds
	each, err := b.oneToEach(ctx, n)
	if err != nil {
		return err
	}
	r.Phases = append(r.Phases, back, each)
	return nil
}
