package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/upgrade"
	"github.com/rookery-im/rookery/internal/domain/limits"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// ChangeSettings takes up to settingsWait to store a value while others change settings too, and as
// long again for the members to apply it. It tries every settingsPoll.
const settingsWait, settingsPoll = 5 * time.Second, 20 * time.Millisecond

// Settings is the node's use of the cluster's settings. The loop calls it.
type Settings interface {
	// Shared returns the values in force that should be the same on all nodes, for Status to compare.
	Shared() map[string]string
	// Check returns why the node could not change to these values, or "".
	Check(values map[string]string) string
	// Applied returns the version of the settings that the whole node obeys.
	Applied() uint64
	// Clock returns the node's time in Unix milliseconds.
	Clock() uint64
}

// ChangeSettings stores settings for the whole cluster, unless a reachable member objects. It calls change
// with a copy of the settings, and again if others have changed them meanwhile. An error stores nothing.
// It returns the members that have not confirmed that they obey the change.
// Any goroutine but the loop may call it.
func (c *Client) ChangeSettings(ctx context.Context, change func(next *controlpb.Settings) error) (pending []uint16, err error) {
	if err := upgrade.Waiting(c.View()); err != nil {
		return nil, err // an older leader would store what its members cannot obey
	}

	var next *controlpb.Settings
	var waiting []control.Member
	poll(ctx, func() bool {
		now := c.View().Settings()
		next = &controlpb.Settings{Values: map[string]string{}}
		proto.Merge(next, now)
		next.Version++
		if err = change(next); err != nil {
			return true
		}
		waiting, err = c.putSettings(ctx, next)
		return !errors.Is(err, control.ErrSettingsChanged)
	})
	if err != nil {
		return nil, err
	}
	applied := map[uint16]bool{}
	poll(ctx, func() bool {
		answers, _ := c.checkSettings(ctx, waiting, next) // the value is stored, so only ask again
		waiting = slices.DeleteFunc(slices.Clone(waiting), func(m control.Member) bool {
			applied[m.Number] = answers[m.Node].GetSettingsVersion() >= next.GetVersion()
			return applied[m.Number]
		})
		return len(waiting) == 0
	})
	for _, m := range c.View().Members {
		if !applied[m.Number] {
			pending = append(pending, m.Number)
		}
	}
	return pending, nil
}

// Witness is what a replica of the meta group has said of itself. It is zero if that did not answer.
type Witness struct{ SettingsVersion, Clock uint64 }

// Witnesses asks each replica of the meta group. Any goroutine but the loop may call it.
func (c *Client) Witnesses(ctx context.Context) (all []Witness) {
	v := c.View()
	members := slices.DeleteFunc(slices.Clone(v.Members), func(m control.Member) bool { return !slices.Contains(v.Of(0), m.Number) })
	answers, _ := c.checkSettings(ctx, members, &controlpb.Settings{}) // then nobody has answered
	for _, m := range members {
		all = append(all, Witness{answers[m.Node].GetSettingsVersion(), answers[m.Node].GetClock()})
	}
	return all
}

// AllSaved reports whether every node that may lead a shard obeys a version of the settings, and
// would after a restart. It waits for those that answer. Call it as Witnesses.
func (c *Client) AllSaved(ctx context.Context, version uint64) bool {
	v := c.View()
	waiting := slices.DeleteFunc(slices.Clone(v.Members), func(m control.Member) bool {
		placed := slices.ContainsFunc(v.Replicas, func(nodes []uint16) bool { return slices.Contains(nodes, m.Number) })
		return !m.Has(control.RoleData) || !placed && (m.State == control.Lost || m.State == control.Joining)
	})
	poll(ctx, func() bool {
		answers, _ := c.checkSettings(ctx, waiting, &controlpb.Settings{}) // then nobody has answered
		waiting = slices.DeleteFunc(slices.Clone(waiting), func(m control.Member) bool {
			return min(answers[m.Node].GetSettingsVersion(), answers[m.Node].GetSavedSettings()) >= version
		})
		return !slices.ContainsFunc(waiting, func(m control.Member) bool { return answers[m.Node] != nil })
	})
	return len(waiting) == 0
}

func poll(ctx context.Context, done func() bool) {
	ctx, cancel := context.WithTimeout(ctx, settingsWait)
	defer cancel()
	for !done() {
		select {
		case <-time.After(settingsPoll):
		case <-ctx.Done():
			return
		}
	}
}

// putSettings stores the settings if no member objects, and returns the members that answered.
func (c *Client) putSettings(ctx context.Context, next *controlpb.Settings) (answered []control.Member, err error) {
	members := c.View().Members
	answers, err := c.checkSettings(ctx, members, next)
	if err != nil {
		return nil, err
	}
	for _, m := range members {
		switch r := answers[m.Node]; {
		case r.GetSettingsVersion() >= next.GetVersion():
			return nil, control.ErrSettingsChanged
		case r.GetReason() != "":
			return nil, fmt.Errorf("%w: on node %d, %s", control.ErrSettings, m.Number, r.GetReason())
		case r != nil:
			answered = append(answered, m)
		}
	}
	_, err = c.Call(ctx, &controlpb.Request{Body: &controlpb.Request_PutSettings{PutSettings: next}})
	return answered, err
}

// checkSettings returns the responses of the members that answer in time, by node.
func (c *Client) checkSettings(ctx context.Context, of []control.Member, s *controlpb.Settings) (responses, error) {
	req := &controlpb.Request{Body: &controlpb.Request_CheckSettings{CheckSettings: s}}
	return await(ctx, c.post, limits.AnswerTimeout, func(done func(responses, error)) {
		c.collector.askEach(of, req, func(r responses) { done(r, nil) })
	})
}
