package hostile

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// How often an honest newcomer comes, how often one registers, and for how long they wait.
const (
	NewcomerEvery    = 40 * time.Millisecond
	RegisterEvery    = 350 * time.Millisecond
	NewcomerPatience = 2 * time.Second
)

// registerSubnets follow Newcomers.Subnet, for those who register.
const registerSubnets = 4

// Newcomers are honest people who connect, say hello and go, each from a network of their own.
type Newcomers struct {
	// Address of the node, host and port.
	Address string
	// Subnet is the second byte of their addresses.
	Subnet byte
	// Tokens of at most 250 devices, and of more than come within NewcomerPatience.
	Tokens []string

	registered atomic.Int64
}

// Come has them come for a while, at their pace whatever becomes of those before, and
// gives the time of each from dialling to welcome: NewcomerPatience where there was none.
func (n *Newcomers) Come(ctx context.Context, during time.Duration) []time.Duration {
	return paced(ctx, during, NewcomerEvery, func(i int) time.Duration { return n.come(ctx, i%len(n.Tokens)) })
}

// Register is Come for those who make an account, for which a password is hashed.
func (n *Newcomers) Register(ctx context.Context, during time.Duration) []time.Duration {
	return paced(ctx, during, RegisterEvery, func(int) time.Duration {
		ctx, cancel := context.WithTimeout(ctx, NewcomerPatience)
		defer cancel()
		i := int(n.registered.Add(1))
		f := Field{Address: n.Address, Subnet: n.Subnet + 1 + byte(i/perNetwork%registerSubnets)}
		c, begin := f.caller(i%perNetwork*perNetwork, &Score{}), time.Now()
		defer c.http.CloseIdleConnections()
		if c.register(ctx, stranger()) != http.StatusCreated {
			return NewcomerPatience
		}
		return min(NewcomerPatience, time.Since(begin))
	})
}

func paced(ctx context.Context, during, every time.Duration, wait func(i int) time.Duration) []time.Duration {
	waits := make([]time.Duration, max(1, during/every))
	var coming sync.WaitGroup
	for i, begin := 0, time.Now(); i < len(waits); i++ {
		breathe(ctx, time.Until(begin.Add(time.Duration(i)*every)))
		coming.Go(func() { waits[i] = wait(i) })
	}
	coming.Wait()
	return waits
}

// Await returns when one of them has been welcomed, or fails after a minute.
func (n *Newcomers) Await(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for ; ctx.Err() == nil; breathe(ctx, NewcomerEvery) {
		if n.come(ctx, 0) < NewcomerPatience {
			return nil
		}
	}
	return fmt.Errorf("hostile: nobody is welcomed any more: %w", ctx.Err())
}

func (n *Newcomers) come(ctx context.Context, i int) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, NewcomerPatience)
	defer cancel()
	f, begin, wait := Field{Address: n.Address, Subnet: n.Subnet}, time.Now(), NewcomerPatience
	// Whatever kept it out, it has waited in vain.
	_ = f.open(ctx, i*perNetwork, &Score{}, n.Tokens[i], func(*peer) error {
		wait = min(wait, time.Since(begin))
		return nil
	})
	return wait
}
