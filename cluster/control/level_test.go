package control

import (
	"errors"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/feature"
)

func (n *node) raise(level feature.Level, dryRun bool, members ...int) error {
	var recorded []string
	for _, i := range members {
		recorded = append(recorded, member(i).Node)
	}
	err := errUnanswered
	n.c.RaiseLevel(level, recorded, dryRun, func(e error) { err = e })
	n.commit()
	return err
}

// A node can join between the operator's check and the commit, so the meta group
// compares the list of nodes with its own members.
func TestLevelRisesOnlyWhenEveryMemberHasRecordedIt(t *testing.T) {
	n := newNode(t, rows{})
	n.lead()
	removed := n.join(member(2))
	n.do(func(done func(error)) { n.c.Remove(removed.Number, done) })
	if _, err := n.admit(member(3)); err != nil {
		t.Fatal(err)
	}
	if err := n.raise(feature.Newest, false, 1); !errors.Is(err, ErrLevel) {
		t.Errorf("without the joining node: %v", err)
	}
	if err := n.raise(feature.Newest+1, false, 1, 3); !errors.Is(err, ErrLevel) {
		t.Errorf("above the leader's level: %v", err)
	}
	if err := n.raise(feature.Newest, true, 1, 3); err != nil || n.c.View().Level != feature.Oldest {
		t.Errorf("dry run: level %d, %v", n.c.View().Level, err)
	}
	was := n.c.View()
	if err := n.raise(feature.Newest, false, 1, 3); err != nil || !n.c.View().Newer(was) {
		t.Fatalf("no new view: %v", err)
	}
	if err := errors.Join(n.raise(feature.Newest, false), n.raise(feature.Oldest, false, 1, 3)); err != nil {
		t.Errorf("repeated: %v", err)
	}
	restarted, err := ViewOf(newNode(t, n.rows).c.View().Proto())
	if err != nil || restarted.Level != feature.Newest {
		t.Errorf("after a restart: %+v, %v", restarted, err)
	}
}

func TestAdmissionChecksTheLevelAndDoesNotStoreIt(t *testing.T) {
	n := newNode(t, rows{})
	n.c.config.Level = feature.Newest
	n.lead()
	m := member(2)
	m.Supports = feature.Oldest
	if _, err := n.admit(m); !errors.Is(err, ErrOutdated) {
		t.Errorf("an old joiner: %v", err)
	}
	m.Supports = feature.Newest
	n.join(Candidate(m.Proto()))
	if stored, _ := n.c.View().Node(m.Node); stored.Proto().GetSupportedLevel() != 0 {
		t.Errorf("stored %+v", stored)
	}
	m.Supports, m.Incarnation = feature.Oldest, 2
	if _, err := n.admit(m); !errors.Is(err, ErrOutdated) {
		t.Errorf("a member that returns with an old binary: %v", err)
	}
}

// A node of release 0.8 cannot work with this binary. The cluster must refuse that node even if the node supports the
// active feature level, which is the case until the upgrade is finalized.
func TestAdmissionBelowOldestPeer(t *testing.T) {
	n := newNode(t, rows{})
	n.lead()
	m := member(2)
	m.Supports = feature.OldestPeer - 1
	if _, err := n.admit(m); n.c.View().Level != feature.Oldest || !errors.Is(err, ErrOutdated) {
		t.Errorf("at level %d: %v", n.c.View().Level, err)
	}
	m.Supports = feature.OldestPeer
	if _, err := n.admit(m); err != nil {
		t.Error(err)
	}
}
