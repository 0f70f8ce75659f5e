package enroll

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/peer"
	"github.com/rookery-im/rookery/internal/plaintext"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

const (
	// askTimeout is how long a node waits for the meta group's word on a key, and for rosters. A data
	// node that does not answer delays another's first links by this much.
	askTimeout = 2 * time.Second
	// maxAsked is how many data nodes are asked for their rosters at a time.
	maxAsked = 8
)

// trust decides which keys are those of the cluster's nodes. Any goroutine but the loop may use it.
type trust struct {
	// immutable
	cfg     Config
	self    string
	atJoin  *roster       // may be nil
	lookups chan struct{} // one element for each key that the meta group is asked about
	catchUp func()        // asks for rosters once, and makes every caller wait for that

	asking sync.Mutex // held while rosters are asked for

	mu      sync.Mutex
	answers map[string]*roster // the last of each data node that was asked
	view    *control.View      // from which merged was made
	merged  *roster            // nil if it must be made again
}

func openTrust(cfg Config, self string) (t *trust, err error) {
	t = &trust{cfg: cfg, self: self, lookups: make(chan struct{}, maxLookups), answers: map[string]*roster{}}
	t.catchUp = sync.OnceFunc(t.askForRosters)
	t.atJoin, err = cfg.Dir.roster()
	return t, err
}

// Verify is peer.Config.Verify: it fails unless a certificate that the CA has signed has the node's key.
func (s *Service) Verify(ctx context.Context, node string, cert *x509.Certificate) error {
	s.trust.catchUp()
	known, key := s.trust.current(), cert.RawSubjectPublicKeyInfo

	switch m, member := known.Members[node]; {
	case known.revokes(node), m.Key != nil && !bytes.Equal(m.Key, key):
		return peer.ErrForeignKey
	case member: // with this key, or with none yet: after an upgrade, it records its key over this link
		return nil
	case len(known.Revoked) == 0: // only members have the CA's key, so its signature is enough
		return nil
	}
	return s.trust.verifyStranger(ctx, node, key)
}

// verifyStranger asks the meta group about a node that is not a member: a new one, or a gateway that
// was down for long.
func (t *trust) verifyStranger(ctx context.Context, node string, key []byte) error {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	select {
	case t.lookups <- struct{}{}:
		defer func() { <-t.lookups }()
	case <-ctx.Done():
		return fmt.Errorf("too many unknown nodes are connecting: %w", ctx.Err())
	}

	check := &controlpb.Request_CheckKey{CheckKey: &controlpb.NodeKey{Node: node, PublicKey: key}}
	switch _, err := t.cfg.Cluster.Call(ctx, &controlpb.Request{Body: check}); {
	case err == nil:
		return nil
	case errors.Is(err, control.ErrPublicKey):
		return peer.ErrForeignKey
	default:
		t.askForRosters() // the stranger may be the meta group's new leader, and will call again
		return fmt.Errorf("cannot check the key of an unknown node: %w", err)
	}
}

// own returns the roster of a view, or what this node was told at its join if it has no view yet.
func (t *trust) own(v *control.View) *roster {
	if r := rosterOf(v); r != nil {
		return r
	}
	if v == nil && t.atJoin != nil {
		return t.atJoin
	}
	return &roster{}
}

// current returns all that this node knows.
func (t *trust) current() *roster {
	t.mu.Lock()
	defer t.mu.Unlock()
	if v := t.cfg.Cluster.View(); t.merged == nil || v != t.view {
		t.view, t.merged = v, t.own(v).with(t.answers)
	}
	return t.merged
}

// askForRosters asks some data nodes, unless another goroutine is doing so. It needs no link, so it
// works before this node has trusted anyone.
func (t *trust) askForRosters() {
	if !t.asking.TryLock() {
		return
	}
	defer t.asking.Unlock()

	own, err := plaintext.KeyPair(t.cfg.Dir.Path(CertFile), t.cfg.Dir.Path(KeyFile))
	if err != nil {
		t.cfg.Log.Warn("cannot ask the data nodes for the cluster's members", "err", err)
		return
	}

	var asking sync.WaitGroup
	ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
	defer cancel()
	for node, m := range t.toAsk() {
		asking.Go(func() {
			config := pinned(Fingerprint{}, []pin{pinOf(m.Key)}, own)
			if resp, err := exchange(ctx, m.Peer, config, request{Roster: true}); err == nil && resp.Roster != nil {
				t.mu.Lock()
				defer t.mu.Unlock()
				t.answers[node], t.merged = resp.Roster, nil
			}
		})
	}
	asking.Wait()
}

// toAsk picks other data nodes at random, with their latest addresses.
func (t *trust) toAsk() map[string]listed {
	nodes := map[string]listed{}
	maps.Copy(nodes, t.own(t.cfg.Cluster.View()).Members)
	maps.DeleteFunc(nodes, func(node string, m listed) bool { return node == t.self || m.Peer == "" || m.Key == nil })

	for _, alive := range t.cfg.Alive() {
		if m, ok := nodes[alive.Node]; ok {
			nodes[alive.Node] = listed{m.Key, alive.Peer}
		}
	}

	ids := slices.Collect(maps.Keys(nodes))
	rand.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	for _, node := range ids[min(len(ids), maxAsked):] {
		delete(nodes, node)
	}
	return nodes
}
