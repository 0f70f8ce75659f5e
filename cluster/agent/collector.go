package agent

import (
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/control/metarpc"
	"github.com/rookery-im/rookery/cluster/status"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// collector asks the members themselves, not the meta group. It belongs to the loop.
type collector struct {
	rpc     *metarpc.Client
	views   *viewStore
	network *network
}

// responses are those of the members that answered in time, by node.
type responses map[string]*controlpb.Response

// A member has reportTimeout to send its report. One that gossip considers dead
// gets less, so that status stays quick while a node is down.
const reportTimeout, deadReportTimeout = 2 * time.Second, 250 * time.Millisecond

// gatherReports asks all members for their reports, and calls done once with those
// that arrived in time.
func (c collector) gatherReports(done func(status.Reports)) {
	v := c.views.latest()
	if v == nil {
		done(status.Reports{})
		return
	}
	req := &controlpb.Request{Body: &controlpb.Request_Report{Report: &controlpb.Empty{}}}
	c.askEach(v.Members, req, func(answers responses) {
		reports := status.Reports{}
		for node, r := range answers {
			reports[node] = r.GetReport()
		}
		done(reports)
	})
}

// askEach sends a request to the members themselves, and calls done once with their responses.
func (c collector) askEach(members []control.Member, req *controlpb.Request, done func(responses)) {
	answers, pending, alive := responses{}, len(members), c.network.alive()
	if pending == 0 {
		done(answers)
	}
	for _, m := range members {
		timeout := reportTimeout
		if c.network.gossip != nil && !alive[m.Node] {
			timeout = deadReportTimeout
		}
		own := proto.CloneOf(req) // a call numbers its request
		c.rpc.CallNode(m.Node, own, timeout, func(resp *controlpb.Response, err error) {
			if metarpc.ResponseError(resp, err) == nil {
				answers[m.Node] = resp
			}
			if pending--; pending == 0 {
				done(answers)
			}
		})
	}
}
