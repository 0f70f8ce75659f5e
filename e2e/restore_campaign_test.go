//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/history"
	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

// Backups and restores while devices talk, directly and in a group. Some users are away during a
// backup, and then fetch a part of their backlog. Whatever a backup holds arrives in order, and
// no receipt is false. E2E_RESTORES makes it longer, TEST_SEED repeats the choices.
func TestRestoreCampaign(t *testing.T) {
	t.Parallel()
	rounds, rng := envInt(t, "E2E_RESTORES", 3), rand.New(rand.NewPCG(seedtest.Seed(t), 4))
	s := startServer(t, "--shards", "4", "--loops", "2")
	d := &director{t: t, server: s, rng: rng}
	d.cast(4, 2)
	d.castListeners()
	d.castGroup(s)
	d.owner = nil // the members stay
	d.judged = history.NewChecker(d.devices)
	d.judged.AllowRepeats()
	d.judged.AllowRestores()

	var saved string
	for round := range rounds {
		away := d.rest[rng.IntN(len(d.rest))]
		stop := d.actionWithout(away.me.User)
		if round%3 != 2 { // else the last backup is restored again
			d.chatter(away.me.User)
			saved = t.TempDir()
			d.seen.Add(history.BackingUp{})
			s.ctl("backup", "--to", saved)
		}
		d.chatter(away.me.User)
		away.peek(t, 4+rng.IntN(30))
		s.kill()
		d.seen.Add(history.Restored{})
		s.restore(saved)
		stop()
		d.judge(fmt.Sprintf("restore %d", round))
	}
	stop := d.action()
	d.chatter("")
	d.settle()
	stop()
	d.judgeAtRest()
	t.Logf("%d restores: %d sent, %d delivered", rounds, d.count.sents.Load(), d.count.delivers.Load())
}

// restore starts a server that was killed, at its old address, from a backup.
func (s *server) restore(saved string, flags ...string) {
	s.t.Helper()
	data := s.t.TempDir()
	offline(s.t, 0, "intact", append([]string{"restore", "--from", saved, "--data", data}, flags...)...)
	nextEra := time.After(time.Second) // eras are counted in seconds
	s.args[slices.Index(s.args, "--data")+1] = data
	s.restart()
	<-nextEra
}

// actionWithout starts the devices of all users but one; what it returns stops them.
func (d *director) actionWithout(user string) (stop func()) {
	ctx, cancel := context.WithCancel(d.t.Context())
	var running sync.WaitGroup
	for _, p := range d.phones {
		if p.me.User != user {
			running.Go(func() { p.run(ctx) })
		}
	}
	for _, p := range d.rest {
		if p.me.User != user {
			running.Go(func() { p.run(ctx) })
		}
	}
	stop = func() { cancel(); running.Wait() }
	d.t.Cleanup(stop)
	return stop
}

// chatter gives the phones of all users but one something to say, and returns while they are at it.
func (d *director) chatter(without string) {
	d.t.Helper()
	sents := d.count.sents.Load()
	for _, p := range d.phones {
		if p.me.User != without {
			p.more(16)
			sents += 12
		}
	}
	d.await("sents", &d.count.sents, sents)
}

// peek fetches one page for a device that is not running.
func (p *restPhone) peek(t *testing.T, limit int) {
	t.Helper()
	p.conns++
	p.seen.Add(history.Resuming{Device: p.me, Conn: p.conns, After: p.stored})
	var page messagePage
	if err := p.api.call(t.Context(), "GET", fmt.Sprintf("/v1/messages?after=%d&limit=%d", p.stored, limit), "", &page); err != nil {
		t.Fatal(err)
	}
	frames, err := page.frames()
	if err != nil {
		t.Fatal(err)
	}
	for i := range frames {
		p.hear(&frames[i])
	}
}
