// Package job holds what the users of the durable job queues share. A job is work that leaves
// the cluster, such as a push notification or a webhook.
//
// A core adds a job with the effect actor.Enqueue. The host stores it in the batch of its cause,
// and the shard's leader gives it to the queue's [Handler] at least once (outbound/jobs).
package job

import (
	"context"
	"fmt"
	"time"

	"github.com/rookery-im/rookery/internal/domain/limits"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Queue names one of a shard's queues. Each has its own limits and workers, so a backlog in one
// does not delay another. The numbers are stored.
type Queue byte

// The queues.
const (
	Webhooks Queue = iota
	Push
	// Failed holds the webhooks that were set aside.
	Failed
	// Purge holds the purges of users. Their work stays in the cluster.
	Purge
	// Erasures names deleted messages, until the host has deleted their webhooks. No handler gets these jobs.
	Erasures
	// Queues is how many there are.
	Queues
)

// String is the queue's name in logs and metrics.
func (q Queue) String() string {
	return [Queues]string{"webhook", "push", "webhook_failed", "purge", "webhook_erasure"}[q]
}

// Limits returns how long a job of the queue is retried by default, and how long one attempt may take.
func (q Queue) Limits() (life, timeout time.Duration) {
	if q == Purge { // it must finish, and bounds each of its requests itself
		const forever = 100 * 365 * 24 * time.Hour
		return forever, forever
	}
	if q == Push {
		return limits.JobLife, limits.JobTimeout
	}
	return limits.TimeToLive, limits.JobTimeout
}

// Ref identifies a job. No two durable jobs of a cluster have the same.
type Ref struct {
	Shard  uint32
	Queue  Queue
	Number uint64
}

// Job is a durable job. Nothing may change its row.
type Job struct {
	Ref
	*storepb.Job
}

// ID is the same in every attempt, on any node. It includes the time, so that a cluster that
// was created again does not repeat the ids of the former one.
func (j Job) ID() string {
	if id := j.GetId(); id != "" {
		return id
	}
	return fmt.Sprintf("%011x%04x%x%x", j.GetCreated(), j.Shard, byte(j.Queue), j.Number)
}

// EventPrefix and a job's ID make the id of a webhook event.
const EventPrefix = "evt_"

// Handler makes one attempt. It runs off the loop, beside other attempts. The context ends at
// the queue's timeout, and when the node stops leading the shard.
type Handler func(ctx context.Context, j Job) Result

// Outcome is what becomes of a job after an attempt.
type Outcome uint8

// The outcomes.
const (
	// Done deletes a job that has succeeded or is no longer needed.
	Done Outcome = iota
	// Retry repeats the job after a backoff, until it expires.
	Retry
	// Drop deletes a job that can never succeed, and counts it as rejected.
	Drop
)

// Result is the result of an attempt. The zero value means Done.
type Result struct {
	Outcome Outcome
	// After is the least time before a retry, from a Retry-After header.
	After time.Duration
	// Err is the cause of a Retry or Drop. It is logged, so it must hold no token, payload or secret URL.
	Err error
	// Blame says how likely it is that the job itself caused a Retry.
	Blame Blame
}

// Blame tells a job that its destination refuses from a destination that is down. A job with
// any but the zero value may be moved to the queue Failed.
type Blame uint8

// The degrees of blame.
const (
	BlameNone Blame = iota
	BlameUnlikely
	BlamePossible
	BlameLikely
	BlameCertain
)
