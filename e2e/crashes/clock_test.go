//go:build linux && amd64

package crashes

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
	"github.com/rookery-im/rookery/internal/testing/seedtest"
)

// The node's clock is set a day forward and a day back while devices send. Every guarantee holds,
// and messages with a one-hour TTL that wait for an offline user do not expire.
func TestClockIsSet(t *testing.T) {
	rounds, seed := harness.EnvInt(t, "E2E_CLOCK_ROUNDS", 1), seedtest.Seed(t)
	const day = 24 * time.Hour
	s := harness.NewServer(t)
	clock := &harness.WallClock{T: t}
	s.Begin = clock.Start
	s.Start()
	s.WaitReady()
	d := &traffic.Director{T: t, Server: s, RNG: rand.New(rand.NewPCG(seed, 0))}
	d.Cast(6, 2)
	d.CastListeners()
	tokens := s.People(1, "away", "writer")
	away, writer := s.Client(tokens["away/1"]), s.Client(tokens["writer/1"])
	var kept []string
	keep := func() {
		id := harness.NewID()
		kept = append(kept, id)
		body := fmt.Sprintf(`{"id":%q,"to":{"user":"away"},"payload":%q,"ttl":"3600s"}`, id, base64.StdEncoding.EncodeToString([]byte(id)))
		if err := writer.Call(t.Context(), "POST", "/v1/messages", body, nil); err != nil {
			t.Fatal(err)
		}
	}
	stop := d.Action()
	for round := range rounds {
		for _, offset := range []time.Duration{day, 0, -day, 0, day, -day, 0} {
			for _, p := range d.Phones {
				p.More(2 + d.RNG.IntN(8))
			}
			d.TalkUntil("something is sent", sendMore(d, &d.Count.Sents))
			keep()
			clock.Set(offset)
			d.TalkUntil("something is sent after that", sendMore(d, &d.Count.Sents))
			keep()
			if got, _ := harness.WaitingIDs(t, away); !slices.Equal(got, kept) {
				t.Fatalf("round %d, clock set to %v: %d of %d messages wait: %v, not %v", round, offset, len(got), len(kept), got, kept)
			}
			d.Judge(fmt.Sprintf("round %d, clock set to %v", round, offset))
		}
	}
	d.Settle()
	stop()
	d.JudgeAtRest()
	if jumps := strings.Count(s.Logged(), "the wall clock jumped"); jumps < rounds {
		t.Errorf("the node logged %d clock jumps", jumps)
	}
	d.T.Logf("%d times seven settings of the clock: %d sent, %d delivered", rounds, d.Count.Sents.Load(), d.Count.Delivers.Load())
}
