package host

import (
	"slices"

	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// presence holds, for each watched actor, the sessions that watch it. It ends with the
// term.
type presence struct {
	shard    *Shard
	watchers map[string][]watcher
}

type watcher struct {
	conn  uint64
	user  string
	shown bool // it is notified of changes
}

// add adds or updates a watcher. It returns false if the actor has limit watchers already.
func (p *presence) add(of string, w watcher, limit int) bool {
	list := p.watchers[of]
	for i := range list {
		if list[i].conn == w.conn {
			list[i].shown = w.shown
			return true
		}
	}
	if len(list) >= limit {
		return false
	}
	p.watchers[of] = append(list, w)
	return true
}

// watches reports whether a session watches the actor.
func (p *presence) watches(of string, conn uint64) bool {
	return slices.ContainsFunc(p.watchers[of], func(w watcher) bool { return w.conn == conn })
}

// hide stops notifying the sessions of a user, or all watchers if user is empty, and
// returns them.
func (p *presence) hide(of, user string) []watcher {
	var out []watcher
	list := p.watchers[of]
	for i := range list {
		if user == "" || list[i].user == user {
			list[i].shown = false
			out = append(out, list[i])
		}
	}
	return out
}

// drop removes the watchers that match.
func (p *presence) drop(of string, match func(watcher) bool) {
	if kept := slices.DeleteFunc(p.watchers[of], match); len(kept) > 0 {
		p.watchers[of] = kept
	} else {
		delete(p.watchers, of)
	}
}

// announce sends an actor's presence to its watchers.
func (p *presence) announce(id string, online bool, lastSeen uint64) {
	for _, w := range p.watchers[id] {
		if w.shown {
			p.shard.cfg.Gateway.Deliver(w.conn, &nodepb.Presence{User: id, Online: online, LastSeen: lastSeen})
		}
	}
}

// rewatch asks the actor again what its watchers may see. They see nothing until
// it has answered.
func (p *presence) rewatch(id, user string) {
	for _, w := range p.hide(id, user) {
		again := &nodepb.Watch{Origin: &nodepb.Origin{Conn: w.conn, User: w.user}, Again: true}
		if err := p.shard.Tell(id, again); err != nil {
			p.shard.cfg.Metrics.dropWatch.Inc()
		}
	}
}
