package control

import (
	"errors"
	"strconv"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/service"
)

// Node 1 never states anything. A step starts or restarts a node ("2=7", or "2=" without the setting), or
// removes it ("2-"), and gives the value that node 1 then inherits. Nodes from 7 on are gateways.
// The default of mailbox-entries, a limit that deletes, is 30.
func TestStatementsBeginAndEnd(t *testing.T) {
	for _, c := range []struct{ story, setting, steps string }{
		{"taken out of every file", "token-life", "2=7:7 3=7:7 2=:7 3=:"},
		{"its node is removed", "token-life", "2=7:7 2-:7 3=:7 3=9:9 3=:"},
		{"another member states it too", "token-life", "2=7:7 3=9:7 2-:9 3=:"},
		{"a gateway stops, and returns without it", "token-life", "7=7:7 7-:7 8=:7 7=:"},
		{"a rollout replaces the gateways last", "token-life", "2=7:7 7=7:7 2=:7 8=:7 7-:"},
		{"a member lowers a limit", "mailbox-entries", "2=: 2=7:7 3=:7 2-:7"},
		{"a newcomer lowers no default", "mailbox-entries", "2=7:30 2=7:30 3=7:30 2-:30 3-:30"},
		{"a removal lowers no limit", "mailbox-entries", "2=99:99 3=7:99 2-:99 3=100:100 3=:"},
	} {
		n := leaderAt(t, rows{}, feature.Newest)
		first := named(1, "", RoleData)
		first.Stated, first.Limits = service.Values{}, Limits{MailboxEntries: 30}
		n.join(first)

		nodes := map[int]Member{}
		for i, step := range strings.Fields(c.steps) {
			id, _ := strconv.Atoi(step[:1])
			value, want, _ := strings.Cut(step[2:], ":")
			switch m := nodes[id]; {
			case step[1] == '-' && id >= 7:
				n.do(func(done func(error)) { n.c.Expire(m, done) })
			case step[1] == '-':
				n.do(func(done func(error)) { n.c.Remove(m.Number, done) })
			default:
				if m = named(id, "", RoleData); id >= 7 {
					m = gatewayNode(id)
				}
				if m.Incarnation, m.Stated = uint64(i+2), (service.Values{}); value != "" {
					m.Stated[c.setting] = value
				}
				nodes[id] = n.join(m)
			}

			if got := service.Inherit(nil, n.c.View().Statements(first.Node))[c.setting].Value; got != want {
				t.Errorf("%s: after step %d of %s, the value is %q", c.story, i+1, c.steps, got)
			}
		}
	}
}

// A member's data must stay available, so only a new node is refused. No stranger learns a URL.
func TestOnlyNewNodesNeedTheFiles(t *testing.T) {
	n := leaderAt(t, rows{}, feature.Newest)
	first, second := named(1, "", RoleData), named(2, "", RoleData)
	first.Stated, second.Stated = service.Values{"webhook-url": `"https://a/hush"`}, service.Values{}
	n.join(first)

	if _, err := n.admit(second); !errors.Is(err, ErrLacking) || !strings.Contains(err.Error(), "webhook-secret-file") {
		t.Errorf("a new node without the secret: %v", err)
	}
	if v := n.c.View(); len(v.Members) != 1 || strings.Contains(v.ProtoFor(second.Node).String(), "hush") {
		t.Errorf("the refused node gets %v", v.ProtoFor(second.Node))
	}
}

func TestNoStatementsBelowTheirLevel(t *testing.T) {
	n, m := leaderAt(t, rows{}, feature.Level9), named(2, "", RoleData)
	m.Stated, m.Limits = service.Values{"directory": "true"}, Limits{MailboxEntries: 30}
	n.join(m)
	if got := service.Inherit(nil, n.c.View().Statements("")); len(got) != 1 || got["mailbox-entries"].Value != "30" {
		t.Errorf("the others inherit %v", got)
	}
}
