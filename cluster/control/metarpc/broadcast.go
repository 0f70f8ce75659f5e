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
	// SendAll encodes a message once, and sends it to each node whose link has room.
	// SendUnreliable sends a message that may be lost.
	SendAll        func(to []string, w *controlpb.Message)
	SendUnreliable func(to string, w *controlpb.Message)
	Log            *slog.Logger
}

// recentViews is how many versions a node may be behind and still be sent only the change.
const recentViews = 16

// Broadcaster distributes views. The meta group's leader sends each change to all
// members, and the view's version to all peers every HeartbeatInterval. A node with an older
// view then requests what it has missed. The Broadcaster belongs to the loop.
type Broadcaster struct {
	config BroadcasterConfig // immutable

	recent   []*control.View // oldest first
	fetching string          // the node that is being asked for its view, if any
}

// NewBroadcaster returns a Broadcaster.
func NewBroadcaster(config BroadcasterConfig) *Broadcaster { return &Broadcaster{config: config} }

// Remember keeps a committed view for ServeView. Every replica of the meta group calls it: if the
// leader fails before it has sent a change, all nodes ask its successor.
//
// v must be the node's current view, which may be nil, and not an older one from a replay. After a power cut the store
// can be partly ahead of the log, so a replayed view can have rows of a later version, which a change from it would omit.
func (h *Broadcaster) Remember(v *control.View) {
	if n := len(h.recent); v != nil && (n == 0 || v.Newer(h.recent[n-1])) {
		h.recent = append(slices.Delete(h.recent, 0, max(0, n+1-recentViews)), v)
	}
}

// ServeView is like the function ServeView, but responds with only the change if it remembers the
// version that the sender knows.
func (h *Broadcaster) ServeView(v *control.View, from string, known uint64, done func(*controlpb.Response)) {
	if i := slices.IndexFunc(h.recent, func(was *control.View) bool { return was.Version == known }); i >= 0 {
		if change := v.ChangeFor(h.recent[i], from); change != nil {
			done(&controlpb.Response{Outcome: controlpb.Outcome_DONE, Change: change})
			return
		}
	}
	ServeView(v, from, done)
}

// Broadcast announces a new view to its members and to those of the previous view was,
// which may be nil. Only the leader calls it.
func (h *Broadcaster) Broadcast(was, v *control.View) {
	h.config.Confirm()
	if !v.Newer(was) {
		return
	}
	for _, a := range v.Announce(was, h.config.Self) {
		h.config.SendAll(a.To, a.Message)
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
	case *controlpb.Message_Change:
		h.onChange(from, b.Change)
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

// onChange applies a change, or requests what this node has missed before it.
func (h *Broadcaster) onChange(from string, c *controlpb.ViewChange) {
	was, version := h.config.View(), c.GetNext().GetVersion()
	if v, err := was.With(c); err == nil {
		h.config.Confirm()
		h.config.Apply(v)
	} else if was == nil || version >= was.Version {
		h.onHeartbeat(from, version)
	}
}

func (h *Broadcaster) onHeartbeat(from string, version uint64) {
	v := h.config.View()
	if v != nil && v.Version >= version {
		h.config.Confirm()
		return
	}
	if h.config.Admitted() && h.fetching != from { // the admission response brings the first view
		h.fetch(from, v)
	}
}

// fetch requests the view that replaces was, which may be nil. If that fails, the next heartbeat retries.
func (h *Broadcaster) fetch(from string, was *control.View) {
	ask := &controlpb.Request{Body: &controlpb.Request_View{View: &controlpb.Empty{}}}
	if was != nil {
		ask.KnownView = was.Version
	}
	h.fetching = from
	h.config.Client.CallNode(from, ask, HeartbeatInterval, func(a *controlpb.Response, err error) {
		h.fetching = ""
		if ResponseError(a, err) != nil {
			return
		}
		v, err := was.With(a.GetChange())
		if err != nil {
			v, err = control.ViewOf(a.GetView())
		}
		if err == nil {
			h.config.Apply(v)
		}
	})
}
