package node

import (
	"time"

	"github.com/rookery-im/rookery/cluster/status"
	"github.com/rookery-im/rookery/internal/domain/job"
	"github.com/rookery-im/rookery/moderation/purge"
	"github.com/rookery-im/rookery/outbound/jobs"
)

// dropsShownFor is how long the status reports that webhook events were dropped.
const dropsShownFor = 3 * time.Minute

// openJobs builds the runner for the jobs of all shards. Features add their handlers to it.
func (n *Node) openJobs() error {
	n.jobs = jobs.New(jobs.Config{
		Now: n.clock.LatestMillis, Expiry: n.clock.ExpiryMillis, Log: n.cfg.Log.With("part", "jobs"), Registry: n.registry,
	})
	n.checks.Add(func() *status.Problem {
		if !n.jobs.DroppedSince(job.Webhooks, time.Now().Add(-dropsShownFor)) {
			return nil
		}
		return &status.Problem{
			Kind: "webhook", Cause: "it drops webhook events, because they have waited too long or the queue is full",
			Next: "Check webhook-url and its receiver; the node's log has the last error.",
		}
	})
	return nil
}

// openPurges lets the node carry out the purges of the users in the shards that it leads.
func (n *Node) openPurges() error {
	w := purge.Worker{Actors: n.requests, Shards: n.routing.shardCount.Load, ShardOf: n.routing.shardOf, DeleteUploads: n.media.DeleteUploads}
	n.jobs.Handle(job.Purge, w.Handle)
	return nil
}
