package membership

import (
	"context"
	"log/slog"
	"strings"

	"github.com/hashicorp/memberlist"
)

// metaDelegate gives memberlist this node's description.
type metaDelegate struct{ m *Membership }

func (d metaDelegate) NodeMeta(int) []byte {
	d.m.mu.Lock()
	defer d.m.mu.Unlock()
	return d.m.meta
}

func (d metaDelegate) NotifyMsg(msg []byte) { d.m.receiveClaim(msg) }

func (metaDelegate) GetBroadcasts(int, int) [][]byte { return nil }
func (metaDelegate) LocalState(bool) []byte          { return nil }
func (metaDelegate) MergeRemoteState([]byte, bool)   {}

// gate decides which nodes may take part in gossip.
type gate struct{ m *Membership }

// NotifyAlive implements memberlist.AliveDelegate.
func (g gate) NotifyAlive(n *memberlist.Node) error {
	member, err := decode(n.Name, n.Address(), n.Meta)
	if err == nil {
		g.m.mu.Lock()
		err = g.m.view.admits(member)
		g.m.mu.Unlock()
	}
	if err != nil {
		g.m.cfg.Metrics.Refused.Inc()
		g.m.cfg.Logger.Warn("gossip refused a node", "node", n.Name, "address", n.Address(), "err", err)
	}
	return err
}

// NotifyMerge implements memberlist.MergeDelegate. It refuses a node that knows any
// live member that the gate refuses.
func (g gate) NotifyMerge(nodes []*memberlist.Node) error {
	for _, n := range nodes {
		g.m.checkAddress(n)
	}
	for _, n := range nodes {
		if n.State != memberlist.StateAlive && n.State != memberlist.StateSuspect {
			continue
		}
		if err := g.NotifyAlive(n); err != nil {
			return err
		}
	}
	return nil
}

// events receives memberlist's joins, updates and departures, after the gate.
type events struct{ m *Membership }

func (e events) NotifyJoin(n *memberlist.Node)   { e.note(n, (*view).joined) }
func (e events) NotifyUpdate(n *memberlist.Node) { e.note(n, (*view).joined) }
func (e events) NotifyLeave(n *memberlist.Node)  { e.note(n, (*view).gone) }

func (e events) note(n *memberlist.Node, change func(*view, Member)) {
	member, err := decode(n.Name, n.Address(), n.Meta)
	if err != nil {
		e.m.cfg.Logger.Warn("ignoring gossip about a refused node", "node", n.Name, "err", err)
		return
	}
	e.m.mu.Lock()
	defer e.m.mu.Unlock()
	change(e.m.view, member)
	e.m.changed()
}

// logAdapter maps the bracketed level of memberlist's log lines to a lower slog level,
// because a gossip error is not an error of the node.
type logAdapter struct{ slog.Handler }

// Enabled implements slog.Handler. The level is known only from the line itself.
func (logAdapter) Enabled(context.Context, slog.Level) bool { return true }

// Handle implements slog.Handler.
func (l logAdapter) Handle(ctx context.Context, r slog.Record) error {
	level, text, ok := strings.Cut(r.Message, " ")
	if ok {
		r.Message = strings.TrimPrefix(text, "memberlist: ")
	}
	switch level {
	case "[ERR]":
		r.Level = slog.LevelWarn
	case "[WARN]":
		r.Level = slog.LevelInfo
	default:
		r.Level = slog.LevelDebug
	}
	if !l.Handler.Enabled(ctx, r.Level) {
		return nil
	}
	return l.Handler.Handle(ctx, r)
}
