//go:build linux

package traffic

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rookery-im/rookery/e2e/history"
	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// claimer races claims against uploads of prekeys during the faults. Its users are not the
// phones', and are so many that their hourly allowances last for a whole campaign.
type claimer struct {
	// immutable
	servers []*harness.Server // each call uses one of these servers
	owners  []history.Device
	askers  []history.Device
	tokens  map[string]string
	seen    *history.Recorder
	problem func(format string, args ...any)

	// any goroutine
	settling atomic.Bool

	// owned by run
	rng  *rand.Rand
	made map[history.Device]int // one-time keys so far
}

// CastClaimers adds two clients that claim prekeys, so that one client can continue while the other waits for a stopped node.
func (d *Director) CastClaimers(people func(devices int, users ...string) map[string]string, servers ...*harness.Server) {
	var users []string
	var devices []history.Device
	for i := range 32 {
		users = append(users, fmt.Sprint("keys", i))
		devices = append(devices, history.Device{User: users[i], N: 1})
	}
	tokens := people(1, users...)
	for _, owners := range [][]history.Device{devices[:8], devices[8:16]} {
		d.claimers = append(d.claimers, &claimer{
			servers: servers, owners: owners, askers: devices, tokens: tokens, seen: &d.Seen, problem: d.problem,
			rng: rand.New(rand.NewPCG(d.RNG.Uint64(), 0)), made: map[history.Device]int{},
		})
	}
}

func (c *claimer) run(ctx context.Context) {
	for !c.settling.Load() {
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Duration(c.rng.IntN(400)) * time.Millisecond):
		}
		// The upload has two new keys, and repeats four that have mostly been handed out.
		owner := c.owners[c.rng.IntN(len(c.owners))]
		c.made[owner] += 2
		var keys []string
		for n := max(0, c.made[owner]-6); n < c.made[owner]; n++ {
			keys = append(keys, fmt.Sprint(owner, "#", n))
		}
		var calls sync.WaitGroup
		node := c.servers[c.rng.IntN(len(c.servers))]
		calls.Go(func() { c.upload(ctx, node, owner, keys) })
		for range 3 {
			node, asker := c.servers[c.rng.IntN(len(c.servers))], c.askers[c.rng.IntN(len(c.askers))]
			calls.Go(func() { c.claim(ctx, node, asker, owner) })
		}
		calls.Wait()
	}
}

func (c *claimer) upload(ctx context.Context, node *harness.Server, owner history.Device, keys []string) {
	prekeys := []harness.WirePrekey{{Kind: "curve", ID: "last", Key: []byte("last"), LastResort: true}}
	for _, key := range keys {
		prekeys = append(prekeys, harness.WirePrekey{Kind: "curve", ID: key, Key: []byte(key), LastResort: false})
	}
	c.seen.Add(history.Uploading{Device: owner, Keys: keys})
	c.attempt(ctx, node, owner, "PUT", "/v1/prekeys", harness.JSON(map[string]any{"suite": "test", "identity": []byte(owner.User), "prekeys": prekeys}), nil)
}

func (c *claimer) claim(ctx context.Context, node *harness.Server, asker, owner history.Device) {
	var answer struct {
		Devices []struct{ Prekeys []harness.WirePrekey }
	}
	c.attempt(ctx, node, asker, "POST", "/v1/users/"+owner.User+"/prekeys/claim", "", &answer)
	for _, d := range answer.Devices {
		if len(d.Prekeys) != 1 {
			c.problem("%s got %d prekeys of %s, which has a last-resort key", asker, len(d.Prekeys), owner)
		} else if key := d.Prekeys[0]; !key.LastResort {
			c.seen.Add(history.Claimed{Device: asker, Owner: owner, Key: string(key.Key)})
		}
	}
}

func (c *claimer) attempt(ctx context.Context, node *harness.Server, as history.Device, method, path, body string, answer any) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	api := harness.NewREST(node.Address, c.tokens[as.String()])
	defer api.HTTP.CloseIdleConnections()
	err := api.Call(ctx, method, path, body, answer)
	// In a long campaign the allowances run out, and keys pile up.
	if p := (harness.Problem{}); errors.As(err, &p) && !p.Retryable && p.Reason != "too_many_prekeys" {
		c.problem("%s: %s %s: %v", as, method, path, err)
	}
}

// ReportClaims logs the numbers of prekey uploads and claims. It fails the test if no one-time prekey was claimed.
func (d *Director) ReportClaims() {
	uploads, claimed := 0, 0
	for _, e := range d.Seen.Events() {
		switch e.(type) {
		case history.Uploading:
			uploads++
		case history.Claimed:
			claimed++
		}
	}
	d.T.Logf("prekeys: %d uploads attempted, %d one-time keys handed out", uploads, claimed)
	if claimed == 0 {
		d.T.Error("no one-time prekey was handed out")
	}
}
