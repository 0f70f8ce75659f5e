//go:build linux

package crashes

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/history"
	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

// The server is killed repeatedly while devices send, read, ack and reconnect, and users join and leave a group. No
// acknowledged message is lost, duplicated or reordered, and no receipt is early or lost. TEST_SEED replays a run's
// random choices, but not its timing. E2E_ROUNDS makes the run longer.
func TestCrashes(t *testing.T) {
	for _, loops := range []string{"1", "4"} {
		t.Run("loops="+loops, func(t *testing.T) { crashes(t, loops) })
	}
}

func crashes(t *testing.T, loops string) {
	seed, rounds := seedtest.Seed(t), harness.EnvInt(t, "E2E_ROUNDS", 20)/2
	rng := rand.New(rand.NewPCG(seed, 0))

	s := harness.StartServer(t, "--loops", loops)
	keeps := loops != "1"
	if keeps {
		s.Set("history", "90d")
	}
	d := &traffic.Director{T: t, OnlyCrashes: true, Server: s, RNG: rng}
	d.Cast(6, 2)
	d.CastListeners()
	d.CastGroup(s)
	d.CastUploader(s)
	d.CastClaimers(s.People, s)
	stop := d.Action()
	for round := range rounds {
		crashRound(d, round)
		d.Judge(fmt.Sprintf("round %d", round))
	}
	d.Settle()
	stop()
	d.JudgeAtRest()
	if keeps {
		d.JudgeKept()
	}
	d.JudgeMedia()
	reportCrashes(d, rounds)
	d.ReportGroup()
	d.ReportClaims()
}

// crashRound makes every phone send, kills the server at a moment chosen by the seed, and restarts the server.
func crashRound(d *traffic.Director, round int) {
	d.T.Helper()
	// Some runs of the server write checkpoints constantly. Others are killed before their first checkpoint, so the
	// next start replays all their writes from the log.
	writes, erasing := writesCheckpoints(d), erases(d)
	d.Server.Extra = []string{"--checkpoint-every", []string{"50ms", "400ms", "10m"}[d.RNG.IntN(3)], "--hibernate-after", "10ms"}
	if d.RNG.IntN(3) == 0 { // some runs hit the send rate limit
		d.Server.Extra = append(d.Server.Extra, "--rate-sends", "30/5")
	}
	sometimesErase(d, round)
	total, sents := 0, d.Count.Sents.Load()
	for _, p := range d.Phones {
		n := 2 + d.RNG.IntN(16)
		total += n
		p.More(n)
	}
	for _, p := range d.REST {
		p.More(2 + d.RNG.IntN(8))
	}
	switch round % 8 {
	case 3: // kill the server while the phones reconnect
		welcomes := d.Count.Welcomes.Load()
		d.Server.Kill()
		d.Server.Start()
		d.Await("welcomes", &d.Count.Welcomes, welcomes+1+d.RNG.Int64N(int64(len(d.Phones))))
	case 5: // kill the server while it delivers messages
		d.Await("delivers", &d.Count.Delivers, d.Count.Delivers.Load()+1+d.RNG.Int64N(int64(2*total)))
	case 7: // kill the server, and kill it again while it starts
		d.Server.Kill()
		d.Server.Start()
		moment := time.NewTimer(time.Duration(d.RNG.IntN(250)) * time.Millisecond)
		<-moment.C
	default: // kill the server while it accepts sends
		d.Await("sents", &d.Count.Sents, sents+1+d.RNG.Int64N(int64(total*3/4)))
		if writes && d.RNG.IntN(4) == 0 {
			awaitCheckpoint(d)
		}
		awaitErasure(d, erasing)
	}
	d.Server.Kill()
	d.Server.Restart()
}

// writesCheckpoints reports whether the server was last started with flags for frequent checkpoints.
func writesCheckpoints(d *traffic.Director) bool {
	return slices.Contains(d.Server.Extra, "50ms") || slices.Contains(d.Server.Extra, "400ms")
}

// awaitCheckpoint waits until the server has written a checkpoint since its last start.
func awaitCheckpoint(d *traffic.Director) {
	d.T.Helper()
	harness.Eventually(d.T, "a checkpoint", func() error {
		n, err := d.Server.Measure("rookery_shard_checkpoints_total")
		if err == nil && n == 0 {
			err = errors.New("none")
		}
		return err
	})
	d.Checkpoints++
}

func reportCrashes(d *traffic.Director, rounds int) {
	duplicates, refused := 0, 0
	for _, e := range d.Seen.Events() {
		switch e := e.(type) {
		case history.Sent:
			if e.Duplicate {
				duplicates++
			}
		case history.Refused:
			refused++
		}
	}
	d.T.Logf("%d kills, %d devices: %d sent (%d duplicates, %d refused for now), %d delivered, %d connections, %d lives seen to write a checkpoint",
		rounds, len(d.Devices), d.Count.Sents.Load(), duplicates, refused, d.Count.Delivers.Load(), d.Count.Welcomes.Load(), d.Checkpoints)
	if duplicates == 0 {
		d.T.Error("no send was ever a duplicate: the kills came at moments that prove nothing")
	}
	if refused == 0 && rounds >= 50 {
		d.T.Error("no send was ever refused: nothing was proved of the order after an error")
	}
}
