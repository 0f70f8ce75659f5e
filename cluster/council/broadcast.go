package council

import (
	"log/slog"
	"slices"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// HeartbeatInterval is how often the meta group's leader announces the newest view's
// version.
const PulseEvery = time.Second

// BroadcasterConfig configures a Broadcaster. Every field is required.
type HeraldConfig struct {
	Self    string
	Council *Council
	// View returns the node's current view, or nil.
	View func() *control.View
	// Apply adopts a view, unless it is older than the current one.
	Take func(*control.View)
	// Confirm records that the current view is the newest at this moment.
	Confirm func()
	// Admitted reports whether the node has been admitted.
	Member func() bool
	// Send is as in Config. SendUnreliable sends a message that may be lost.
	Send  func(to string, w *controlpb.Word) error
	Loose func(to string, w *controlpb.Word)
	Log   *slog.Logger
}

// Broadcaster distributes views. The meta group's leader sends each new view to all
// members, and its version to all peers every HeartbeatInterval. A node with an older
// view then requests the new one. The Broadcaster belongs to the loop.
type Herald struct{ config HeraldConfig }

// NewBroadcaster returns a Broadcaster.
func NewHerald(config HeraldConfig) *Herald { return &Herald{config} }

// Broadcast sends a new view to its members and to those of the previous view was,
// which may be nil. Only the leader calls it.
func (h *Herald) Tell(was, v *control.View) {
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
		if err := h.config.Send(node, &controlpb.Word{Body: &controlpb.Word_View{View: viewFor(node, v)}}); err != nil { // the node fetches it after the next heartbeat
			h.config.Log.Debug("cluster view not sent", "to", node, "err", err)
		}
	}
}

// Heartbeat sends the newest view's version to the nodes. Only the leader calls it.
func (h *Herald) Beat(nodes []string) {
	v := h.config.View()
	if v == nil {
		return
	}
	h.config.Confirm()
	for _, node := range nodes {
		h.config.Loose(node, &controlpb.Word{Body: &controlpb.Word_Pulse{Pulse: &controlpb.Pulse{Version: v.Version}}})
	}
}

// Handle takes a control message from another node.
func (h *Herald) Hear(from string, w *controlpb.Word) {
	switch b := w.GetBody().(type) {
	case *controlpb.Word_Ask:
		h.config.Council.HandleRequest(from, b.Ask)
	case *controlpb.Word_Answer:
		h.config.Council.HandleResponse(from, b.Answer)
	case *controlpb.Word_View:
		h.onView(from, b.View)
	case *controlpb.Word_Pulse:
		h.onHeartbeat(from, b.Pulse.GetVersion())
	}
}

// onView takes a view from the meta group's current or former leader.
func (h *Herald) onView(from string, p *controlpb.View) {
	v, err := control.ViewOf(p)
	if err != nil {
		h.config.Log.Warn("peer sent a cluster view that cannot be decoded", "node", from, "err", err)
		return
	}
	if was := h.config.View(); was == nil || v.Version >= was.Version {
		h.config.Confirm()
	}
	h.config.Take(v)
}

func (h *Herald) onHeartbeat(from string, version uint64) {
	v := h.config.View()
	if v != nil && v.Version >= version {
		h.config.Confirm()
		return
	}
	if !h.config.Member() {
		return // the admission response brings the view
	}
	h.config.Council.AskNode(from, &controlpb.Ask{Body: &controlpb.Ask_View{View: &controlpb.Nothing{}}}, PulseEvery, func(a *controlpb.Answer, err error) {
		if Verdict(a, err) != nil {
			return // the next heartbeat retries
		}
		if v, err := control.ViewOf(a.GetView()); err == nil {
			h.config.Take(v)
		}
	})
}
