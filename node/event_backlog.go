package node

import (
	"fmt"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/cluster/route"
	"github.com/rookery-im/rookery/cluster/status"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/overload"
)

// Webhook events are queued on disk while their receiver is down. On a full disk, a shard could
// not even record that it has delivered an event. So the cluster refuses new messages before the
// disks are full, until the backlog is delivered.

// hasEventBacklog reports whether webhook events pile up in the shards that the node leads. Without a webhook-url, the
// shards queue no new events, so the result is false.
func hasEventBacklog(health loopHealth, webhookURL string) bool {
	return webhookURL != "" && health.eventBytes >= limits.WebhookBacklog
}

// followEventBacklog starts or stops refusing new messages, depending on the webhook backlog and the free disk space.
// It runs only on the event loop Node.first.
func (l *loop) followEventBacklog() {
	n := l.node
	v := n.agent.View()
	if v == nil {
		return
	}
	own := route.Load{Disk: n.disk.level(), EventBacklog: hasEventBacklog(n.loops.health(), n.live.Load().Events.URL)}
	var level overload.DiskLevel
	n.routing.hub.With(func(x *route.Router) { level = x.BacklogPressure(own, v.Replicas) })

	before := n.limiter.DiskLevel()
	n.limiter.SetDiskLevel(level)
	switch {
	case before == overload.DiskFine && level != overload.DiskFine:
		l.logger("disk").Warn("refusing new messages, because undelivered webhook events fill the disks")
	case before != overload.DiskFine && level == overload.DiskFine:
		l.logger("disk").Info("accepting new messages again")
		if own.Disk != overload.DiskFine {
			n.erasers.hurry() // only an erasure pass frees the space of the delivered events
		}
	}
}

// backlogProblem returns the problem to show in the node's status while the cluster refuses new messages. It returns
// nil unless this node's own disk is low on space.
func (d *diskSpace) backlogProblem(limiter *overload.Limiter) *status.Problem {
	if limiter.DiskLevel() == overload.DiskFine || d.level() == overload.DiskFine {
		return nil
	}
	return &status.Problem{
		Kind:  "disk",
		Cause: fmt.Sprintf("the cluster refuses new messages, because undelivered webhook events are accumulating and this disk has only %d MiB free", d.free.Load()>>20),
		Next:  "Repair the webhook receiver, or enlarge the disk. `rookery ctl webhooks failed` lists the events that the receiver has refused.",
	}
}

func registerBacklogMetrics(r prometheus.Registerer, limiter *overload.Limiter) {
	r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "rookery_disk_refusing_messages", Help: "1 while the node refuses new messages, because undelivered webhook events fill the cluster's disks.",
	}, func() float64 {
		if limiter.DiskLevel() != overload.DiskFine {
			return 1
		}
		return 0
	}))
}
