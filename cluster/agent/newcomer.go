package agent

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/peer"
	"github.com/rookery-im/rookery/cluster/status"
)

// A newcomer never displaces a member that runs. One with the member's id is a copy, and stops. One
// with its name joins, but does not replace it; see control.View.NameFor.

// checkNoOriginal fails if this node still runs at its last address. It comes before gossip, so
// that the cluster never hears of the copy.
func (a *Agent) checkNoOriginal(t *TLS) error {
	me, _ := a.View().Node(a.node)
	cfg := peer.Config{Cluster: a.dir.Cluster(), Node: a.node}
	if t != nil {
		cfg.TLS, cfg.Verify = t.Config, t.verifyOwnKey
	}
	if me.Peer == "" || !peer.RunsAt(cfg, me.Peer) {
		return nil
	}
	return a.dir.RefuseAsCopy(fmt.Sprintf("it is a copy of a node that was still running: node %d answered at %s", me.Number, me.Peer))
}

// verifyOwnKey keeps a removed node, which can sign any certificate, from posing as the original.
func (t *TLS) verifyOwnKey(_ context.Context, _ string, cert *x509.Certificate) error {
	if t.Own != nil && !bytes.Equal(cert.RawSubjectPublicKeyInfo, t.Own.PublicKey()) {
		return peer.ErrForeignKey
	}
	return nil
}

// onCopy stops a copy, given the peer that has recognised it. A process that other members have
// admitted is the original, whatever one peer says.
func (a *Agent) onCopy(witness string, older bool) {
	if a.admission.Granted() && len(a.View().Members) > 1 {
		return
	}
	evidence := "it is a copy of a node that was still running: the original was connected to the member at "
	if older {
		evidence = "it is an older copy: a later start of the same node was seen by the member at "
	}
	a.admission.Refuse(a.dir.RefuseAsCopy(evidence + a.network.peers[witness]))
}

// onRefused stops the node, and for good if the meta group has recognised an older copy.
func (a *Agent) onRefused(err error) {
	if errors.Is(err, control.ErrStale) {
		err = a.dir.RefuseAsCopy("it is an older copy: " + err.Error())
	}
	a.cfg.Fail(err)
}

// NameProblem reports that another member has this node's name. Any goroutine may call it.
func (a *Agent) NameProblem() *status.Problem {
	v := a.View()
	if me, member := v.Node(a.node); !member || a.cfg.Name == "" || me.Name == a.cfg.Name {
		return nil
	}
	for _, m := range v.Members {
		if m.Name == a.cfg.Name {
			return &status.Problem{
				Kind: "node-name", Cause: fmt.Sprintf("node %d has the same node-name, %q, so neither replaces the other", m.Number, m.Name),
				Next: "Restart one of them with a different node-name, or remove one of them.",
			}
		}
	}
	return nil
}
