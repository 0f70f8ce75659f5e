package control

import (
	"maps"
	"testing"
)

// A crash in a checkpoint can leave the newest version beside older rows. A node that took that
// mixture for a view would keep it, because the true view of that version is not newer.
func TestNoViewIsAnnouncedBeforeTheRowsAreExact(t *testing.T) {
	leader := newNode(t, rows{})
	leader.c.Lead(leader.term)
	leader.commit()
	torn, checkpointed := maps.Clone(leader.rows), len(leader.log)
	leader.c.Admit(member(2), func(Member, error) {})
	leader.commit()
	for key := range torn {
		torn[key] = leader.rows[key] // the new member's row is missing
	}

	for name, next := range map[string]func(*Control){"tick": (*Control).Tick, "election": func(c *Control) { c.Lead(2) }} {
		var announced []*View
		exact := false
		c, err := New(Config{
			Store: maps.Clone(torn), Cluster: clusterID, Self: member(1),
			Changed: func(v *View) { announced = append(announced, v) }, Exact: func() bool { return exact },
		})
		if err != nil {
			t.Fatal(err)
		}
		c.Attach(&node{t: t})
		c.Tick()
		for _, batch := range leader.log[checkpointed:] {
			if err := c.Apply(1, leader.term, batch); err != nil {
				t.Fatal(err)
			}
		}
		if len(announced) > 0 || c.View().Version > 0 {
			t.Fatalf("view %d was published during the replay", c.View().Version)
		}

		exact = true
		next(c)
		if len(announced) != 1 || announced[0].Version != leader.c.View().Version || len(announced[0].Members) != 2 {
			t.Errorf("after the next %s, these views were announced: %+v", name, announced)
		}
		if c.Tick(); len(announced) > 1 {
			t.Error("the view was announced again")
		}
	}
}
