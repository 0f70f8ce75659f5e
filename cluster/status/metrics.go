package status

import (
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/cluster/control"
)

// countTimeout is how long a scrape waits for the loop.
const countTimeout = time.Second

// Counts are the figures to alert on, as one node sees them.
type Counts struct {
	Unreachable, Leaderless, UnderReplicated, Problems int
	// Sick maps the number of each sick member to the cause. FaultyLinks maps the number of each peer
	// with a faulty link to the cause.
	Sick, FaultyLinks map[uint16]string
}

// Source is where a Collector gets its values.
type Source struct {
	View func() *control.View
	// Post runs a function on the loop, and returns false if the loop is busy.
	Post func(func()) bool
	// Count is called on the loop, and may call done later.
	Count func(v *control.View, done func(Counts))
	// CertExpiry is nil if the node has no certificate.
	CertExpiry func() time.Time
}

// Collector exports the rookery_cluster_* gauges.
type Collector struct {
	source                                   Source
	members, certExpiry, problems            *prometheus.Desc
	unreachable, leaderless, underReplicated *prometheus.Desc
	sick, faultyLink                         *prometheus.Desc
}

// NewCollector returns a Collector for the caller to register.
func NewCollector(s Source) *Collector {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc(prometheus.BuildFQName("rookery", "cluster", name), help, labels, nil)
	}
	return &Collector{
		source:          s,
		members:         desc("members", "Members of the cluster known to this node, by state: joining, ready, leaving or lost.", "state"),
		certExpiry:      desc("certificate_expires_timestamp_seconds", "Expiry time of this node's certificate (node-cert). Absent if the node has no certificate."),
		problems:        desc("node_problems", "Problems on this node that need an operator's attention. `rookery ctl status` lists them."),
		unreachable:     desc("members_unreachable", "Other members from which this node receives no heartbeats."),
		leaderless:      desc("shards_leaderless", "Shards for which this node knows no leader. The node refuses requests for the users of these shards."),
		underReplicated: desc("groups_under_replicated", "Raft groups led by this node that have too few healthy replicas."),
		sick:            desc("member_sick", "1 for each member that this node considers sick (up, but slow or on faulty links). The labels are the node number and the cause: loss, delay, flapping, broken, disk or cpu.", "member", "cause"),
		faultyLink:      desc("link_faulty", "1 for each faulty link between this node and a peer, unless either node is sick (see rookery_cluster_member_sick). The labels are the peer's node number and the cause: loss, delay, flapping or broken.", "member", "cause"),
	}
}

// Describe implements prometheus.Collector.
func (c *Collector) Describe(ch chan<- *prometheus.Desc) {
	ch <- c.members
	ch <- c.certExpiry
	ch <- c.problems
	ch <- c.unreachable
	ch <- c.leaderless
	ch <- c.underReplicated
	ch <- c.sick
	ch <- c.faultyLink
}

// Collect implements prometheus.Collector. It omits the alert gauges if the loop
// does not count them in time.
func (c *Collector) Collect(ch chan<- prometheus.Metric) {
	emit := func(d *prometheus.Desc, value int, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(value), labels...)
	}
	if c.source.CertExpiry != nil {
		emit(c.certExpiry, int(c.source.CertExpiry().Unix()))
	}
	v := c.source.View()
	if v == nil {
		return
	}
	states := map[control.MemberState]int{}
	for _, m := range v.Members {
		states[m.State]++
	}
	for s := control.Joining; s < control.Removed; s++ {
		emit(c.members, states[s], s.String())
	}
	counted := make(chan Counts, 1)
	if !c.source.Post(func() { c.source.Count(v, func(n Counts) { counted <- n }) }) {
		return
	}
	select {
	case n := <-counted:
		emit(c.problems, n.Problems)
		emit(c.unreachable, n.Unreachable)
		emit(c.leaderless, n.Leaderless)
		emit(c.underReplicated, n.UnderReplicated)
		for number, cause := range n.Sick {
			emit(c.sick, 1, strconv.Itoa(int(number)), cause)
		}
		for number, cause := range n.FaultyLinks {
			emit(c.faultyLink, 1, strconv.Itoa(int(number)), cause)
		}
	case <-time.After(countTimeout):
	}
}
