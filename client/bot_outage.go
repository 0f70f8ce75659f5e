package client

import (
	"context"
	"errors"
	"slices"
	"time"
)

const (
	// botPatience is how long a conversation waits for a quarantine, a rate limit or a slow call.
	// It is limited because acks are cumulative: in time, one message holds up all others.
	botPatience   = time.Minute
	botMaxBackoff = 8 * time.Second
	probeInterval = time.Second
)

// isOutage reports whether a call has failed because the server, or a part of it, is away.
func isOutage(err error) bool {
	unanswered := errors.As(err, &noAnswer{}) && !errors.Is(err, context.Canceled)
	return unanswered || errors.Is(err, ErrUnavailable) || errors.As(err, &proxyFailure{})
}

// isTransient adds the short rate limits, which the backlog after an outage runs into.
func isTransient(err error) bool {
	if said, ok := errors.AsType[*Error](err); ok && said.Code == ErrRateLimited {
		return said.RetryAfter < botPatience
	}
	return isOutage(err)
}

// isClusterFault reports whether a crash or a partition can be why a call has failed. A timeout
// does not tell, because a handler can exceed its own limit at every attempt.
func isClusterFault(err error) bool {
	if said, ok := errors.AsType[*Error](err); ok && slices.Contains([]string{ReasonQuarantined, ReasonDiskFull, ReasonFileLost}, said.Reason) {
		return false
	}
	return errors.Is(err, ErrOffline) || isOutage(err) && !errors.Is(err, context.DeadlineExceeded)
}

// countFailure lets a bot see such failures even if its handler returns another error.
func (r *rest) countFailure(err error) {
	switch {
	case isClusterFault(err):
		r.clusterFaults.Add(1)
	case isTransient(err):
		r.transientFailures.Add(1)
	}
}

// failureCause is what may have made an attempt of a handler fail.
type failureCause uint8

const (
	causeHandler   failureCause = iota // the attempt counts
	causeTransient                     // it counts after botPatience
	causeCluster                       // it never counts
)

// attemptStart is the time and the client's counts of failures before an attempt.
type attemptStart struct {
	time                             time.Time
	transientFailures, clusterFaults uint64
}

func (b *bot) startAttempt() attemptStart {
	r := b.client.rest
	return attemptStart{time.Now(), r.transientFailures.Load(), r.clusterFaults.Load()}
}

func (b *bot) causeOf(err error, start attemptStart) failureCause {
	r := b.client.rest
	switch {
	case isClusterFault(err), r.clusterFaults.Load() != start.clusterFaults, b.client.Status().State != StateOnline:
		return causeCluster
	case isTransient(err), r.transientFailures.Load() != start.transientFailures:
		return causeTransient
	}
	return causeHandler
}

// outageWait paces the attempts at one message that the server may have spoiled.
type outageWait struct {
	bot     *bot
	waited  *time.Duration // out of botPatience
	backoff time.Duration
}

// excuse waits after such an attempt. It returns false if the conversation has waited for too long,
// so that the attempt counts.
func (w *outageWait) excuse(cause failureCause, attemptTook time.Duration) bool {
	if w.bot.waitForServer() {
		return true
	}
	w.backoff = min(max(2*w.backoff, botBackoff), botMaxBackoff)
	if cause == causeTransient {
		if *w.waited >= botPatience {
			return false
		}
		*w.waited += w.backoff + min(attemptTook, botMaxBackoff)
	}
	w.bot.pause(w.backoff)
	return true
}

// conversationIsAway asks the shards of the bot and of a conversation whether they are available.
func (b *bot) conversationIsAway(conv Conversation) bool {
	_, ownErr := b.client.Devices(b.accepting)
	var peerErr error
	if conv.Group != "" {
		_, peerErr = b.client.Group(b.accepting, conv.Group)
	} else {
		_, peerErr = b.client.Profile(b.accepting, conv.User)
	}
	return isClusterFault(ownErr) || isClusterFault(peerErr) || b.ending()
}

// waitForServer reports whether it had to wait. One conversation at a time asks the server.
func (b *bot) waitForServer() (wasAway bool) {
	b.probing <- struct{}{}
	defer func() { <-b.probing }()
	for !b.ending() && b.serverIsAway() {
		wasAway = true
		b.pause(probeInterval)
	}
	return wasAway || b.ending()
}

// serverIsAway asks for the bot's own account, because a connection can outlast a cluster's quorum.
func (b *bot) serverIsAway() bool {
	if b.client.Status().State != StateOnline {
		return true
	}
	_, err := b.client.Devices(b.accepting)
	return isOutage(err)
}

func (b *bot) pause(d time.Duration) {
	select {
	case <-time.After(d):
	case <-b.accepting.Done():
	}
}
