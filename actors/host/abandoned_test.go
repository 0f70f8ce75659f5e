package host

import (
	"slices"
	"testing"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// keptTexts returns the payloads that the backend reads in the team's history.
func (c *chat) keptTexts() (texts []string) {
	read := &nodepb.ReadHistory{Conversation: team, Limit: 50}
	for _, e := range c.asBackend(&nodepb.GroupRequest{Body: &nodepb.GroupRequest_ReadHistory{ReadHistory: read}}).GetHistoryPage().GetEntries() {
		if text := string(e.GetMessage().GetPayload()) + string(e.GetPost().GetPayload()); text != "" {
			texts = append(texts, text)
		}
	}
	return texts
}

// The history outlasts the last member and the log. A removal still reaches it, and that member.
func TestHistoryOutlastsTheLastMember(t *testing.T) {
	for name, create := range map[string]func(*chat) *phone{
		"group":   func(c *chat) *phone { return c.team("alice")[0] },
		"channel": func(c *chat) *phone { return c.channel("alice")[0] },
	} {
		t.Run(name, func(t *testing.T) {
			c := chatKeeping(t, actor.Forever)
			alice := create(c)
			id := alice.say(team, "secret", nil)
			alice.say(team, "stays", nil)
			c.must(c.remove("alice", "alice"))
			c.commitAndCrash(1)
			c.jump(2 * time.Hour)

			if f := c.asBackend(&nodepb.GroupRequest{Body: &nodepb.GroupRequest_Get{Get: &nodepb.GetGroup{}}}).GetFault(); f.GetCode() != string(fault.NotFound) {
				t.Errorf("reading the group: %v", f)
			}
			if got := c.keptTexts(); !slices.Equal(got, []string{"secret", "stays"}) {
				t.Fatalf("the backend reads %q", got)
			}
			c.must(c.takeDown(id, ""))
			c.expectNoSecret()
			if name == "group" { // a channel has forgotten its subscribers by now
				alice.expectNotices(1)
			}

			erase := &nodepb.GroupRequest{Body: &nodepb.GroupRequest_Delete{Delete: &nodepb.DeleteGroup{}}}
			if c.call("alice", erase).GetFault() == nil {
				t.Error("a former member has erased the history")
			}
			c.must(c.asBackend(erase))
			c.expectForgotten()
		})
	}
}

func TestHistoryOfAnAbandonedGroupEnds(t *testing.T) {
	leave := func(c *chat) { c.must(c.remove("alice", "alice")) }
	for name, end := range map[string]func(*chat){
		"with the retention":    func(c *chat) { leave(c); c.jump(48 * time.Hour) },
		"with the last account": func(c *chat) { c.deleteAccount("alice") },
	} {
		t.Run(name, func(t *testing.T) {
			c := chatKeeping(t, uint64((24 * time.Hour).Milliseconds()))
			c.team("alice")[0].say(team, "secret", nil)
			end(c)
			c.rest()
			c.expectForgotten()
			c.expectNoSecret()
		})
	}
}
