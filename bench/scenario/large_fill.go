package scenario

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/rookery-im/rookery/bench/load"
)

const (
	erasedMessages = 1000
	// storedChats is the number of conversations in a stored mailbox, and of those that a stored sender has.
	storedChats = 4
	// What the store takes for a message besides its payload, for a mailbox and its sender besides
	// the messages, and for an active user. They only size the fill: the result has the real size.
	messageOverhead, mailboxOverhead, activeUserBytes = 150, 1500, 6000
	// Several waves at once keep the node busy while one of them makes and connects its users.
	waveBytes, wavesAtOnce = 8 << 20, 4
)

// spreadName returns the name of user i of a set. The store sorts a shard's users by the length of
// their names and then by name, so every set is spread evenly among the others.
func spreadName(set byte, i, all int) string {
	return fmt.Sprintf("bench-%08x%c", uint64(2*i+1)<<31/uint64(all), set)
}

// fillWave is some of a set's mailboxes.
type fillWave struct {
	set           byte
	from, to, all int
	subnet        byte
}

// fill stores the messages of those who will return, and then all others.
func (l *largeRun) fill(ctx context.Context, returning *World) error {
	began, each := time.Now(), storedChats*l.Waiting
	few := erasedMessages / each
	if err := l.storeWave(ctx, returning, fillWave{set: 'r', to: few, all: few, subnet: 2}); err != nil {
		return err
	}
	mailboxBytes := mailboxOverhead + each*(messageOverhead+l.StoredPayload)
	all := max(storedChats, int((sizeBytes(l.store.Size)-float64(activeUserBytes*l.phones.Users))/float64(mailboxBytes))-few)
	waves := max(1, all/min(max(waveBytes/mailboxBytes, storedChats), 250))

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	quiet := *l.env
	quiet.Out = io.Discard
	var running sync.WaitGroup
	places := make(chan struct{}, wavesAtOnce)
	for i, said := 0, began; i < waves && ctx.Err() == nil; i++ {
		places <- struct{}{}
		running.Go(func() {
			defer func() { <-places }()
			w := &World{env: &quiet}
			err := l.storeWave(ctx, w, fillWave{set: 's', from: all * i / waves, to: all * (i + 1) / waves, all: all, subnet: byte(3 + i%200)})
			if err = errors.Join(err, w.Close()); err != nil {
				cancel(err)
			}
		})
		if l.sampleMemory(); time.Since(said) > 5*time.Second {
			said = time.Now()
			l.env.Printf("  filling %s: %d%% after %.0f s", l.store.Size, 100*i/waves, time.Since(began).Seconds())
		}
	}
	running.Wait()
	l.sampleMemory()
	all += few
	l.result.Note("%s: %d stored users, %d conversations and %d waiting messages of %d bytes, filled in %.0f s; the %d erased messages were in %d mailboxes",
		l.store.Size, 2*all, storedChats*all, each*all, l.StoredPayload, time.Since(began).Seconds(), erasedMessages, few)
	return context.Cause(ctx)
}

func (l *largeRun) sampleMemory() {
	if p, err := l.env.Node.Process(nil); err == nil { // the fill fails if the node has ended
		l.store.FillAnonymousBytes = max(l.store.FillAnonymousBytes, float64(p.Anonymous))
	}
}

// storeWave makes w a world of offline recipients and as many senders, stores their messages, and
// disconnects the senders.
func (l *largeRun) storeWave(ctx context.Context, w *World, v fillWave) error {
	e, n := w.env, v.to-v.from
	made, err := e.Node.MakeNamedUsers(ctx, func(i int) string { return spreadName(v.set, 2*(v.from+i%n)+i/n, 2*v.all) }, 2*n)
	if err != nil {
		return err
	}
	s := &load.Setup{Targets: e.Node.Addresses(), Users: appendUsers(nil, made), Payload: l.StoredPayload, Subnet: v.subnet, Seed: e.Seed, AckDelay: e.AckDelay}
	if _, s.Run, err = newRun(); err != nil {
		return err
	}
	for from := range n {
		for k := range storedChats {
			s.Flows = append(s.Flows, load.Flow{User: from, To: n + (from+k)%n})
		}
	}
	w.spans = [][]load.Span{{{To: 2 * n}}}
	if w.fleet, err = e.start(ctx, 1); err != nil {
		return err
	}
	for _, order := range []load.Order{
		{Setup: s},
		{Drive: &load.Drive{Window: l.Waiting, Limit: l.Waiting}},
		{Connect: &load.Connect{Span: load.Span{To: n}, AtOnce: e.AtOnce}},
	} {
		if _, err := w.fleet.All(ctx, order); err != nil {
			return err
		}
	}
	messages := uint64(len(s.Flows) * l.Waiting)
	st, err := w.wait(ctx, "fill", phonesSettle, func(s load.Status) bool { return s.Tally.Accepted+s.Tally.Refused >= messages })
	if err != nil {
		return err
	}
	if st.Tally.Refused+st.Tally.Wrong() > 0 {
		return fmt.Errorf("fill: messages were refused or answered wrongly: %s", strings.Join(st.Problems, "; "))
	}
	return errors.Join(w.halt(ctx), w.Cut(ctx, 0, Senders))
}

// tableBytes returns the size of the store's tables in a data directory.
func tableBytes(dir string) (total float64) {
	_ = filepath.Walk(dir, func(path string, info os.FileInfo, err error) error { // a compaction may remove files meanwhile
		if err == nil && filepath.Ext(path) == ".sst" {
			total += float64(info.Size())
		}
		return nil
	})
	return total
}
