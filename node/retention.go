package node

import (
	"strconv"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/cluster/retention"
)

func (n *Node) openHistory() {
	n.history = retention.NewHistory(retention.HistoryConfig{
		OwnQuota: func() int64 { return n.live.Load().OwnQuota },
		DataNode: n.cfg.IsDataNode(), Number: n.dir.Number,
		Cluster: n.cluster, Clock: n.clock, Confirmed: n.live.Confirmed, Raised: n.auditRaised, Log: n.cfg.Log,
	})
}

func (n *Node) openTime() {
	n.time = retention.NewTime(retention.TimeConfig{
		Node: n.dir.Node(), DataNode: n.cfg.IsDataNode(),
		Cluster: n.cluster, Clock: n.clock, Log: n.cfg.Log,
	})
	n.checks.Add(n.time.Problem)
	n.warnings.Add(n.time.Warning)
}

// auditRaised records that the node's own value has raised a setting. The audit log may wait for a shard's leader.
func (n *Node) auditRaised(setting string) {
	target := map[string]string{"name": setting, "node": n.dir.Node(), "number": strconv.Itoa(int(n.dir.Number()))}
	n.running.Go(func() { n.audit.Event("setting.raised", n.clock.Latest(), target) })
}

// historyTerms gives the terms of history to actors.
func (n *Node) historyTerms() actor.Retention {
	t := n.history.Terms()
	if t.Ageless {
		return actor.Retention{For: actor.Forever, Floor: t.Floor}
	}
	return actor.Retention{For: t.For, Floor: t.Floor}
}
