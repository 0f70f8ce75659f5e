package settings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/cluster/control/service"
	"github.com/rookery-im/rookery/cluster/retention"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// This file finds the effects of a changed setting that the operator must confirm. Their texts have no
// semicolon, because `rookery ctl` asks with what comes before the first.

func needsConfirmation(effects []string, confirmed bool) error {
	if confirmed || len(effects) == 0 {
		return nil
	}
	return fmt.Errorf("%s; %w", strings.Join(effects, ". Also, "), retention.ErrUnconfirmed)
}

// unset takes a setting's value for the whole cluster out of next. If confirmed, it also ends the
// inherited values, and describes that. Either way, a repetition changes nothing more.
func (h Admin) unset(next *controlpb.Settings, name string, failedTrials []string, confirmed bool) (ended []string, err error) {
	was := proto.CloneOf(next)
	delete(next.Values, name)
	undoesSet := was.GetValues()[name] != "" && len(h.loweredLimits(name, was, next)) == 0
	if undoesSet && len(failedTrials) == 0 && !confirmed {
		return nil, nil
	}

	whole := proto.CloneOf(next)
	h.Cluster.View().EndInherited(whole, name)
	ended = h.endedCopies(name, was, whole)
	if !confirmed {
		return nil, needsConfirmation(slices.Concat(failedTrials, h.loweredLimits(name, was, whole), ended), confirmed)
	}
	h.Cluster.View().EndInherited(next, name)
	return ended, nil
}

// endedCopies says what changes on which node when the inherited values of a setting end.
func (h Admin) endedCopies(name string, was, next *controlpb.Settings) (effects []string) {
	defaults := DefaultConfig()
	nodes := map[string][]string{} // by change
	for _, c := range h.Cluster.View().Copies(name) {
		from, to := cmp.Or(was.GetValues()[name], c.Value), cmp.Or(c.Stated, defaults.serviceValue(name))
		if service.Settings[name].Deletes || name == retention.HistorySetting {
			from, to = h.limitUnder(was, name), h.limitUnder(next, name)
		}
		change := fmt.Sprintf("from %s to %s", h.describe(name, from), h.describe(name, to))
		if from == to {
			change = "only in its source, and the value stays " + h.describe(name, to)
		}
		nodes[change] = append(nodes[change], strconv.Itoa(int(c.Number)))
	}

	for _, change := range slices.Sorted(maps.Keys(nodes)) {
		effects = append(effects, fmt.Sprintf("removing the inherited %s changes it on node %s %s", name, strings.Join(nodes[change], ", "), change))
	}
	if kept := was.GetRemembered()[name]; kept != nil {
		effects = append(effects, fmt.Sprintf("a new node no longer inherits %s %s", name, h.describe(name, kept.GetValue())))
	}
	return effects
}

// loweredLimits describes each limit that deletes, and that the change of a setting lowers.
func (h Admin) loweredLimits(name string, was, next *controlpb.Settings) (effects []string) {
	for _, limit := range slices.Sorted(maps.Keys(service.DefaultLimits)) {
		from, to := h.limitUnder(was, limit), h.limitUnder(next, limit)
		applies := limit == name || h.Cluster.View().Limit(limit, next) != "" // the end of backups deletes none
		if applies && service.Safer(limit, from, to) {
			effects = append(effects, fmt.Sprintf("lowering %s from %s to %s permanently deletes the data that exceeds the new limit, on every node",
				limit, h.display(limit, from), h.display(limit, to)))
		}
	}
	return effects
}

// limitUnder returns the cluster's limit under these settings. This node's own may differ, as on a gateway.
func (h Admin) limitUnder(settings *controlpb.Settings, name string) string {
	view := h.Cluster.View()
	own := h.Live.configuration(view, settings).serviceValue(name)
	if name == retention.QuotaSetting || name == retention.HistorySetting { // package retention keeps them
		return own
	}
	return cmp.Or(view.Limit(name, settings), own)
}

// display returns a value as `rookery ctl setting list` shows it.
func (h Admin) display(name, value string) string {
	for _, s := range h.Live.own.Settings.List(map[string]string{name: value}) {
		if s.Name == name {
			return s.Value
		}
	}
	return "" // a newer version has stored it
}

// describe is display for a sentence. It says what an empty filter means, because that widens a webhook.
func (h Admin) describe(name, value string) string {
	switch text := h.display(name, value); {
	case value == service.File && h.Live.own.ServiceFiles()[name] != nil:
		return "a file"
	case text != "":
		return strconv.Quote(text)
	case name == "webhook-users":
		return "no filter, so that the webhook gets the messages of all users"
	case name == "webhook-events":
		return "no filter"
	}
	return "none"
}
