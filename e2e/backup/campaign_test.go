//go:build linux

package backup

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/rookery-im/rookery/e2e/history"
	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

// Backups and restores while devices talk, directly and in a group. Some users are away during a
// backup, and then fetch a part of their backlog. Whatever a backup holds arrives in order, and
// no receipt is false. E2E_RESTORES makes it longer, TEST_SEED repeats the choices.
func TestRestoreCampaign(t *testing.T) {
	t.Parallel()
	rounds, rng := harness.EnvInt(t, "E2E_RESTORES", 3), rand.New(rand.NewPCG(seedtest.Seed(t), 4))
	s := harness.StartServer(t, "--shards", "4", "--loops", "2")
	d := &traffic.Director{T: t, Server: s, RNG: rng}
	d.Cast(4, 2)
	d.CastListeners()
	d.CastGroup(s)
	d.Owner = nil // the members stay
	d.Judged = history.NewChecker(d.Devices)
	d.Judged.AllowRepeats()
	d.Judged.AllowRestores()

	var saved string
	for round := range rounds {
		away := d.REST[rng.IntN(len(d.REST))]
		stop := actionWithout(d, away.Me.User)
		if round%3 != 2 { // else the last backup is restored again
			chatter(d, away.Me.User)
			saved = t.TempDir()
			d.Seen.Add(history.BackingUp{})
			s.Ctl("backup", "--to", saved)
		}
		chatter(d, away.Me.User)
		peek(away, t, 4+rng.IntN(30))
		s.Kill()
		d.Seen.Add(history.Restored{})
		s.Restore(saved)
		stop()
		d.Judge(fmt.Sprintf("restore %d", round))
	}
	stop := d.Action()
	chatter(d, "")
	d.Settle()
	stop()
	d.JudgeAtRest()
	t.Logf("%d restores: %d sent, %d delivered", rounds, d.Count.Sents.Load(), d.Count.Delivers.Load())
}

// actionWithout starts the devices of all users but one; what it returns stops them.
func actionWithout(d *traffic.Director, user string) (stop func()) {
	ctx, cancel := context.WithCancel(d.T.Context())
	var running sync.WaitGroup
	for _, p := range d.Phones {
		if p.Me.User != user {
			running.Go(func() { p.Run(ctx) })
		}
	}
	for _, p := range d.REST {
		if p.Me.User != user {
			running.Go(func() { p.Run(ctx) })
		}
	}
	stop = func() { cancel(); running.Wait() }
	d.T.Cleanup(stop)
	return stop
}

// chatter makes the phones of all users but one send messages, and returns while they are still sending.
func chatter(d *traffic.Director, without string) {
	d.T.Helper()
	sents := d.Count.Sents.Load()
	for _, p := range d.Phones {
		if p.Me.User != without {
			p.More(16)
			sents += 12
		}
	}
	d.Await("sents", &d.Count.Sents, sents)
}

// peek fetches one page for a device that is not running.
func peek(p *traffic.RESTPhone, t *testing.T, limit int) {
	t.Helper()
	p.Conns++
	p.Seen.Add(history.Resuming{Device: p.Me, Conn: p.Conns, After: p.Stored})
	var page harness.MessagePage
	if err := p.API.Call(t.Context(), "GET", fmt.Sprintf("/v1/messages?after=%d&limit=%d", p.Stored, limit), "", &page); err != nil {
		t.Fatal(err)
	}
	frames, err := page.Frames()
	if err != nil {
		t.Fatal(err)
	}
	for i := range frames {
		p.Hear(&frames[i])
	}
}
