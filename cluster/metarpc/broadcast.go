package metarpc

import (
	"log/slog"
	"slices"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// HeartbeatInterval is how often the meta group's leader announces the newest view's
// version.
const HeartbeatInterval = time.Second

// BroadcasterConfig configures a Broadcaster. Every field is required.
type BroadcasterConfig struct {
	Self   string
	Client *Client
	// View returns the node's current view, or nil.
	View func() *control.View
	// Apply adopts a view, unless it is older than the current one.
	Apply func(*control.View)
	// Confirm records that the current view is the newest at this moment.
	Confirm func()
	// Admitted reports whether the node has been admitted.
	Admitted func() bool
	// Send is as in Config. SendUnreliable sends a message that may be lost.
	Send           func(to string, w *controlpb.Message) error
	SendUnreliable func(to string, w *controlpb.Message)
	Log            *slog.Logger
}

// Broadcaster distributes views. The meta group's leader sends each new view to all
// members, and its version to all peers every HeartbeatInterval. A node with an older
// view then requests the new one. The Broadcaster belongs to the loop.
type Broadcaster struct{ config BroadcasterConfig }

// NewBroadcaster returns a Broadcaster.
func NewBroadcaster(config BroadcasterConfig) *Broadcaster { return &Broadcaster{config} }

// Broadcast sends a new view to its members and to those of the previous view was,
// which may be nil. Only the leader calls it.
func (h *Broadcaster) Broadcast(was, v *control.View) {
	h.config.Confirm()
	var to []string
	for _, v := range []*control.View{was, v} {
		if v == nil {
			continue
		}
		for _, m := range v.Members {
			if m.Node != h.config.Self && !slices.Contains(to, m.Node) {
				to = append(to, m.Node)
			}
		}
	}
	for _, node := range to {
		if err := h.config.Send(node, &controlpb.Message{Body: &controlpb.Message_View{View: v.ProtoFor(node)}}); err != nil { // the node fetches it after the next heartbeat
			h.config.Log.Debug("cluster view not sent", "to", node, "err", err)
		}
	}
}

// Heartbeat sends the newest view's version to the nodes. Only the leader calls it.
func (h *Broadcaster) Heartbeat(nodes []string) {
	v := h.config.View()
	if v == nil {
		return
	}
	h.config.Confirm()
	for _, node := range nodes {
		h.config.SendUnreliable(node, &controlpb.Message{Body: &controlpb.Message_Pulse{Pulse: &controlpb.Heartbeat{Version: v.Version}}})
	}
}

// Handle takes a control message from another node.
func (h *Broadcaster) Handle(from string, w *controlpb.Message) {
	switch b := w.GetBody().(type) {
	case *controlpb.Message_Ask:
		h.config.Client.HandleRequest(from, b.Ask)
	case *controlpb.Message_Answer:
		h.config.Client.HandleResponse(from, b.Answer)
	case *controlpb.Message_View:
		h.onView(from, b.View)
	case *controlpb.Message_Pulse:
		h.onHeartbeat(from, b.Pulse.GetVersion())
	}
}

// onView takes a view from the meta group's current or former leader.
func (h *Broadcaster) onView(from string, p *controlpb.View) {
	v, err := control.ViewOf(p)
	if err != nil {
		h.config.Log.Warn("peer sent a cluster view that cannot be decoded", "node", from, "err", err)
		return
	}
	if was := h.config.View(); was == nil || v.Version >= was.Version {
		h.config.Confirm()
	}
	h.config.Apply(v)
}

func (h *Broadcaster) onHeartbeat(from string, version uint64) {
	v := h.config.View()
	if v != nil && v.Version >= version {
		h.config.Confirm()
		return
	}
	if !h.config.Admitted() {
		return // the admission response brings the view
	}
	h.config.Client.CallNode(from, &controlpb.Request{Body: &controlpb.Request_View{View: &controlpb.Empty{}}}, HeartbeatInterval, func(a *controlpb.Response, err error) {
		if ResponseError(a, err) != nil {
			return // the next heartbeat retries
		}
		if v, err := control.ViewOf(a.GetView()); err == nil {
			h.config.Apply(v)
		}
	})
}
