package upgrade

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/control/metarpc"
	"github.com/rookery-im/rookery/internal/domain/feature"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// fakeNode is a member and its data directory.
type fakeNode struct {
	*Manager
	recorded  feature.Level
	diskError error
	old, down bool
	log       bytes.Buffer
}

func (n *fakeNode) Level() feature.Level { return n.recorded }

func (n *fakeNode) RecordLevel(level feature.Level) error {
	if n.diskError == nil {
		n.recorded = level
	}
	return n.diskError
}

// fakeCluster has the members a, b and c at feature.Oldest, and responds at once.
type fakeCluster struct {
	t     *testing.T
	nodes map[string]*fakeNode
	view  control.View
	// meta runs before the meta group decides. Its error refuses the request.
	meta func(dryRun bool) error
}

func newCluster(t *testing.T) *fakeCluster {
	c := &fakeCluster{t: t, nodes: map[string]*fakeNode{}, meta: func(bool) error { return nil }}
	for i, name := range []string{"a", "b", "c"} {
		n := &fakeNode{recorded: feature.Oldest}
		n.Manager = New(Config{Dir: n, RPC: c, Log: slog.New(slog.NewTextHandler(&n.log, nil))})
		c.nodes[name] = n
		c.view.Members = append(c.view.Members, control.Member{Node: name, Number: uint16(i + 1)})
	}
	c.publish(feature.Oldest)
	return c
}

func (c *fakeCluster) publish(level feature.Level) {
	for name, n := range c.nodes {
		if n.recorded < level {
			c.t.Fatalf("level %d is active before node %s has recorded it", level, name)
		}
	}
	c.view.Level = level
	for _, n := range c.nodes {
		v := c.view
		if err := n.Observe(&v); err != nil {
			c.t.Fatal(err)
		}
	}
}

func (c *fakeCluster) Call(request *controlpb.Request, _ time.Duration, done func(*controlpb.Response, error)) {
	raise := request.GetRaiseLevel()
	if err := c.meta(raise.GetDryRun()); err != nil {
		done(nil, err)
		return
	}
	if !raise.GetDryRun() {
		c.publish(feature.Level(raise.GetLevel()))
	}
	done(metarpc.Response(nil), nil)
}

func (c *fakeCluster) CallNode(node string, request *controlpb.Request, _ time.Duration, done func(*controlpb.Response, error)) {
	switch n, isReport := c.nodes[node], request.GetReport() != nil; {
	case n.down, n.old && !isReport:
		done(nil, control.ErrUnknown)
	case n.old:
		done(&controlpb.Response{Outcome: controlpb.Outcome_DONE, Report: &controlpb.Report{}}, nil)
	case isReport:
		done(&controlpb.Response{Outcome: controlpb.Outcome_DONE, Report: &controlpb.Report{Levels: n.Levels()}}, nil)
	default:
		done(n.Record(feature.Level(request.GetRecordLevel())), nil)
	}
}

func (c *fakeCluster) finalize() (s Status, err error) {
	err = errors.New("no result")
	c.nodes["a"].Finalize(func(got Status, e error) { s, err = got, e })
	return s, err
}

func TestFinalizeRaisesOnceAndCanBeRepeated(t *testing.T) {
	c := newCluster(t)
	if s, err := c.finalize(); err != nil || !s.Raised || s.Active != feature.Newest || c.nodes["c"].Active() != feature.Newest {
		t.Fatalf("%+v, %v", s, err)
	}
	c.nodes["b"].down = true
	if s, err := c.finalize(); err != nil || s.Raised || s.Active != feature.Newest {
		t.Errorf("repeated: %+v, %v", s, err)
	}
}

// An operator whose finalize was refused must still be able to roll back every node.
func TestRefusedFinalizeRecordsNothing(t *testing.T) {
	for want, prepare := range map[string]func(*fakeCluster){
		"node 2 (b) supports only level 0": func(c *fakeCluster) { c.nodes["b"].old = true },
		"node 3 (c) is unreachable":        func(c *fakeCluster) { c.nodes["c"].down = true },
		"nothing was changed":              func(c *fakeCluster) { c.meta = func(bool) error { return control.ErrUnavailable } },
	} {
		c := newCluster(t)
		prepare(c)
		if _, err := c.finalize(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		for name, n := range c.nodes {
			if n.recorded != feature.Oldest || n.Active() != feature.Oldest {
				t.Errorf("%s: node %s has recorded %d, active %d", want, name, n.recorded, n.Active())
			}
		}
	}
}

// A member can change after it was checked. The level must then stay as it is, until
// a second finalize completes the first.
func TestInterruptedFinalizeKeepsTheOldLevel(t *testing.T) {
	for name, fault := range map[string]func(n *fakeNode, dryRun bool) error{
		"rolled back": func(n *fakeNode, _ bool) error { n.old = true; return nil },
		"crashed":     func(n *fakeNode, _ bool) error { n.down = true; return nil },
		"disk fails":  func(n *fakeNode, _ bool) error { n.diskError = errors.New("disk full"); return nil },
		"leader lost": func(_ *fakeNode, dryRun bool) error {
			if dryRun {
				return nil
			}
			return control.ErrUnknown
		},
	} {
		c := newCluster(t)
		b, healthy := c.nodes["b"], c.meta
		c.meta = func(dryRun bool) error { return fault(b, dryRun) }
		if _, err := c.finalize(); err == nil || !strings.Contains(err.Error(), "finalize` again") || c.nodes["a"].Active() != feature.Oldest {
			t.Errorf("%s: level %d, %v", name, c.nodes["a"].Active(), err)
		}
		b.old, b.down, b.diskError, c.meta = false, false, nil, healthy
		if s, err := c.finalize(); err != nil || !s.Raised {
			t.Errorf("%s, then healthy: %+v, %v", name, s, err)
		}
	}
}

// A joining node learns the level from a view. It must not use the level before its
// directory shows it.
func TestObserveRecordsBeforeItActivates(t *testing.T) {
	n := newCluster(t).nodes["a"]
	if !strings.Contains(n.log.String(), "rookery ctl upgrade finalize") {
		t.Errorf("the start before finalize logged %q", n.log.String())
	}
	if err := n.Observe(&control.View{Level: feature.Newest + 1}); err == nil || n.recorded != feature.Oldest {
		t.Errorf("an unsupported level: recorded %d, %v", n.recorded, err)
	}
	n.diskError = errors.New("disk full")
	if err := n.Observe(&control.View{Level: feature.Newest}); err == nil || n.Active() != feature.Oldest {
		t.Errorf("with a failing disk: active %d, %v", n.Active(), err)
	}
	n.diskError = nil
	if err := n.Observe(&control.View{Level: feature.Newest}); err != nil || n.Active() != feature.Newest || n.recorded != feature.Newest {
		t.Errorf("active %d, recorded %d, %v", n.Active(), n.recorded, err)
	}
}
