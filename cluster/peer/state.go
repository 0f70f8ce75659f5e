package peer

import (
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// State describes the two links with one peer.
type State struct {
	Out, In  bool // Out: a stream to the peer is open; In: a stream from the peer is open
	Outdated bool // see Config.Supports
	// The rest is about the last stream to the peer that ended or failed.
	Err     error
	Refused bool   // the peer has answered with a refusal
	Advice  string // what the operator must do, if Err tells that
}

// State returns the zero State for a node that is not a peer.
func (l *Links) State(node string) State {
	k, in := l.to(node), l.hasStreamFrom(node)
	if k == nil {
		return State{}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return State{
		Out: k.sender.open, In: in, Outdated: k.supports < l.cfg.Active(),
		Err: k.failure, Refused: status.Code(k.failure) == codes.FailedPrecondition,
		Advice: advice(k.failure, l.cfg.TLS != nil, k.supports != unknownLevel),
	}
}
