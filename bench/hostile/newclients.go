package hostile

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// How often an honest client connects or registers, and how long it waits.
const (
	ConnectEvery   = 40 * time.Millisecond
	RegisterEvery  = 350 * time.Millisecond
	ConnectTimeout = 2 * time.Second
)

// registerSubnets is how many subnets after NewClients.Subnet are used for registrations.
const registerSubnets = 4

// NewClients are honest clients that connect, send hello and disconnect, each from its own
// subnet.
type NewClients struct {
	// Address of the node, host and port.
	Address string
	// Subnet is the second byte of their addresses.
	Subnet byte
	// Tokens has at most 250 entries, and more than the clients that connect within
	// ConnectTimeout.
	Tokens []string

	registered atomic.Int64
}

// Connect connects clients on a fixed schedule, and returns each one's time from dial to welcome,
// or ConnectTimeout.
func (n *NewClients) Connect(ctx context.Context, during time.Duration) []time.Duration {
	return paced(ctx, during, ConnectEvery, func(i int) time.Duration { return n.come(ctx, i%len(n.Tokens)) })
}

// Register is like Connect for clients that create an account, which hashes a password.
// One client registers for each invitation, which is empty if the node asks for none.
func (n *NewClients) Register(ctx context.Context, invitations []string) []time.Duration {
	return paced(ctx, time.Duration(len(invitations))*RegisterEvery, RegisterEvery, func(client int) time.Duration {
		ctx, cancel := context.WithTimeout(ctx, ConnectTimeout)
		defer cancel()
		i := int(n.registered.Add(1))
		f := Field{Address: n.Address, Subnet: n.Subnet + 1 + byte(i/perNetwork%registerSubnets)}
		c, begin := f.caller(i%perNetwork*perNetwork, &Score{}), time.Now()
		defer c.http.CloseIdleConnections()
		if c.register(ctx, unknownUser(), invitations[client]) != http.StatusCreated {
			return ConnectTimeout
		}
		return min(ConnectTimeout, time.Since(begin))
	})
}

func paced(ctx context.Context, during, every time.Duration, wait func(i int) time.Duration) []time.Duration {
	waits := make([]time.Duration, max(1, during/every))
	var coming sync.WaitGroup
	for i, begin := 0, time.Now(); i < len(waits); i++ {
		sleep(ctx, time.Until(begin.Add(time.Duration(i)*every)))
		coming.Go(func() { waits[i] = wait(i) })
	}
	coming.Wait()
	return waits
}

// Await returns once a client has been welcomed, or fails after a minute.
func (n *NewClients) Await(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for ; ctx.Err() == nil; sleep(ctx, ConnectEvery) {
		if n.come(ctx, 0) < ConnectTimeout {
			return nil
		}
	}
	return fmt.Errorf("hostile: the node no longer welcomes new clients: %w", ctx.Err())
}

func (n *NewClients) come(ctx context.Context, i int) time.Duration {
	ctx, cancel := context.WithTimeout(ctx, ConnectTimeout)
	defer cancel()
	f, begin, wait := Field{Address: n.Address, Subnet: n.Subnet}, time.Now(), ConnectTimeout
	// Any failure counts as the timeout.
	_ = f.open(ctx, i*perNetwork, &Score{}, n.Tokens[i], func(*peer) error {
		wait = min(wait, time.Since(begin))
		return nil
	})
	return wait
}
