package node

import (
	"context"
	"log/slog"
	"strconv"
	"strings"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/moderation"
)

// maxMemberChanges is how many joins and removals can wait for the audit log. Further ones go to the node's log.
const maxMemberChanges = 2048

// memberAudit takes joins and removals from the loop to the audit log. Every replica of the meta group
// records each of them, so the entry does not depend on one node staying up.
type memberAudit struct {
	changes chan *control.MemberChange
	log     *slog.Logger
}

func newMemberAudit(log *slog.Logger) memberAudit {
	return memberAudit{make(chan *control.MemberChange, maxMemberChanges), log}
}

func (a memberAudit) note(change control.MemberChange) {
	select {
	case a.changes <- &change:
	default:
		action, target := describeChange(change)
		a.log.Error("the audit log's queue is full; dropping an entry", "action", action, "target", target)
	}
}

func (a memberAudit) run(ctx context.Context, audit *moderation.Audit) {
	for {
		select {
		case <-ctx.Done():
			return
		case change := <-a.changes:
			action, target := describeChange(*change)
			audit.Event(action, change.Member.Since, target)
		}
	}
}

func describeChange(change control.MemberChange) (action string, target map[string]string) {
	m := change.Member
	target = map[string]string{
		"node": m.Node, "number": strconv.Itoa(int(m.Number)), "roles": strings.Join(m.Roles, ","), "peer": m.Peer,
	}
	if m.Name != "" {
		target["name"] = m.Name
	}

	switch {
	case change.Joined && change.Temporary:
		target["reason"] = "returned"
	case change.Temporary:
		target["reason"] = "down"
	}
	if change.Joined {
		return "node.joined", target
	}
	return "node.removed", target
}
