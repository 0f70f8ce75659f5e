package main

import (
	"context"
	"fmt"
	"time"

	"github.com/rookery-im/rookery/bench/load/pace"
	"github.com/rookery-im/rookery/bench/load/people"
	"github.com/rookery-im/rookery/bench/report"
)

const (
	offlineShare = 0.1
	// lastDeliveries is how long the server must have been silent after a phase before the offline users return. They then
	// delay none of the phase's messages, and do not log in while an overloaded server still has a backlog for them.
	lastDeliveries = 500 * time.Millisecond
)

// phones is the direct chats of Rookery's scenario of that name.
func phones(ctx context.Context, b *bench, r *report.Result) error {
	if b.peer.stores == storesNothing {
		return fmt.Errorf("phones: %s: %w", b.peer.name, errStoresNothing)
	}
	all := people.New(b.opts.phones, offlineShare, b.opts.seed)
	if err := b.createUsers(make([]int32, all.All), all.Connected, 0); err != nil {
		return err
	}
	chats := all.Direct()
	b.fleet.setContacts(chats)
	if err := b.connect(ctx, 0, all.All); err != nil {
		return err
	}
	latest := map[float64]report.Phase{}
	try := func(rate float64, during time.Duration) (bool, error) {
		name := fmt.Sprintf("direct-%.0f", rate)
		if during != b.opts.during {
			name += "-confirm"
		}
		p, err := b.phonesPhase(ctx, all, name, rate/all.Reach(chats), during)
		p.Overload = len(r.Phases) > 0
		r.Phases, latest[rate] = append(r.Phases, p), p
		return p.Holds(report.DefaultTargetMs) && b.fleet.book.open == 0, err
	}
	held, err := try(b.opts.deliveries, b.opts.during)
	if err != nil {
		return err
	}
	first := r.Phases[0]
	r.Direct, r.SentMs, r.DeliverMs, r.ReceiptMs = first.Chat(), first.SentMs, first.DeliverMs, first.ReceiptMs
	if !b.opts.search {
		return nil
	}
	highest, err := pace.HighestConfirmed(b.opts.deliveries, held, b.opts.during, try)
	if r.SetHighest(highest, latest[highest]); highest == 0 {
		r.Note("none of the tested rates achieved a p99 under %d ms", report.DefaultTargetMs)
	}
	return err
}

// phonesPhase sends while the offline users are away, and then lets them fetch their messages.
func (b *bench) phonesPhase(ctx context.Context, all people.Population, name string, messages float64, during time.Duration) (report.Phase, error) {
	// A server repeats messages whose last acks were cut off.
	if err := b.fleet.runFor(ctx, noticeDelay); err != nil {
		return report.Phase{}, err
	}
	b.fleet.cut(all.Connected, all.All)
	if err := b.fleet.runFor(ctx, noticeDelay); err != nil {
		return report.Phase{}, err
	}
	return b.runDrive(ctx, name, drive{rate: messages, during: during, halted: func() error {
		f, halted := b.fleet, b.fleet.now()
		isSilent := func() bool { return f.now()-max(f.event, halted) > int64(lastDeliveries) }
		if _, err := f.until(ctx, settleTimeout, isSilent); err != nil {
			return err
		}
		return b.connect(ctx, all.Connected, all.All)
	}})
}

// setContacts makes each sender write to its contacts in turn, instead of to its partner.
func (f *fleet) setContacts(chats []people.Chat) {
	f.contacts, f.book.recipients = make([][]int, len(f.made)), people.Contacts
	for _, c := range chats {
		f.contacts[c.From] = append(f.contacts[c.From], c.To...)
	}
}

// recipient returns the user that a sender's message is for.
func (f *fleet) recipient(from int, number uint64) int {
	if f.contacts == nil {
		return int(f.partner[from])
	}
	return f.contacts[from][(uint64(from)+number)%people.Contacts]
}

// waits reports whether a message is for an offline user of phones, and so has no latency but that to sent.
func (f *fleet) waits(from int, number uint64) bool {
	return f.contacts != nil && f.recipient(from, number) >= len(f.contacts)
}
