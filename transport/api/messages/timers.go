package messages

import (
	"net/http"

	"github.com/rookery-im/rookery/internal/domain/frames"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// listTimers: GET /v1/conversations/{conversation}/timers.
func listTimers(c *rest.Call) (rest.Reply, *nodepb.Fault) {
	peer, f := PathPeer(c)
	if f != nil {
		return rest.Reply{}, f
	}
	row, f := readTimers(c, peer)
	if f != nil {
		return rest.Reply{}, f
	}
	type timer struct {
		Seconds uint32 `json:"seconds"`
		Time    uint64 `json:"time,string"`
	}
	timers := []timer{}
	for _, t := range row.GetTimers() {
		timers = append(timers, timer{t.GetSeconds(), t.GetTime()})
	}
	return rest.Object(http.StatusOK, struct {
		Timers      []timer `json:"timers"`
		EncryptedAt uint64  `json:"encryptedAt,string,omitempty"`
	}{timers, row.GetEncryptedAt()})
}

func readTimers(c *rest.Call, peer string) (*storepb.TimersRow, *nodepb.Fault) {
	if !frames.IsGroup(peer) {
		q := c.OwnRequest()
		q.Body = &nodepb.Ask_GetTimers{GetTimers: &nodepb.GetTimers{Peer: peer}}
		return rest.AskFor(c, rest.Reads, q, (*nodepb.Answer).GetTimers)
	}
	devices, f := c.Linked()
	if f != nil {
		return nil, f
	}
	q := c.GroupRequest(peer, devices.GetAccount(), &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Get{Get: &nodepb.GetGroup{}}})
	view, f := rest.AskFor(c, rest.Reads, q, (*nodepb.Answer).GetGroup)
	return &storepb.TimersRow{Timers: view.GetTimers()}, f
}
