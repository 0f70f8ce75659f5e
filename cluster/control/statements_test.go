package control

import (
	"errors"
	"strconv"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/cluster/control/service"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// A step starts or restarts a node ("2=7", or "2=" without the setting), removes it ("2-") or unsets the setting
// ("0!"). After the colon is the value on node 2, which never states one. Nodes from 7 on are gateways.
// The default of mailbox-entries, a limit that deletes, is 30 here.
func TestStatementsBeginAndEnd(t *testing.T) {
	for _, c := range []struct {
		story, setting, steps string
	}{
		{"its source changes", "token-life", "1=7: 2=:7 3=5:7 1=9:7 3=:7 1=:7 1=7:7"},
		{"taken out of every file", "token-life", "1=7: 2=:7 3=7:7 1=:7 3=:7 0!:"},
		{"gateways pass on no ended value", "token-life", "1=7: 7=: 8=: 1=: 7-: 0!: 7=: 8-: 2=:"},
		{"its source is removed", "token-life", "1=7: 2=:7 1-:7 3=9:7 3=:7 0!:"},
		{"another member states it too", "token-life", "1=7: 2=:7 3=7:7 1-:7 0!: 3=:"},
		{"a gateway stops, and returns without it", "token-life", "7=7: 2=:7 7-:7 7=:7"},
		{"a gateway has left nothing", "directory", "7=true: 7-: 2=:"},
		{"the last gateway was closed", "registration", `7="closed": 7-: 2=:"closed"`},
		{"a rollout replaces the gateways last", "token-life", "1=7: 7=7: 1=: 2=:"},
		{"a member lowers a limit", "mailbox-entries", "2=: 1=7: 3=7:"},
		{"a source lowers a limit", "mailbox-entries", "1=99: 2=:99 1=50:99 0!:50"},
		{"a removal lowers no limit", "mailbox-entries", "2=: 3=99:99 3-:99 0!:"},
		{"a start without the settings lowers no limit", "mailbox-entries", "1=99: 1=: 2=:99 0!:"},
		{"a default raises a limit", "mailbox-entries", "1=7: 2=:7 1=:"},
	} {
		describe := func(id int, incarnation uint64, value string) Member {
			m := gatewayNode(id)
			if m.Incarnation, m.Stated = incarnation, (service.Values{}); value != "" {
				m.Stated[c.setting] = value
			}
			if id < 7 {
				m.Roles, m.Limits.MailboxEntries = []string{RoleData}, 30
			}
			return m
		}
		n := newLeader(t, rows{})
		nodes := map[int]Member{1: n.join(describe(1, 2, ""))}

		for i, step := range strings.Fields(c.steps) {
			id, _ := strconv.Atoi(step[:1])
			value, want, _ := strings.Cut(step[2:], ":")
			switch m := nodes[id]; {
			case step[1] == '!':
				next := &controlpb.Settings{Version: n.c.View().Settings().GetVersion() + 1}
				n.c.View().EndInherited(next, c.setting)
				n.do(func(done func(error)) { n.c.PutSettings(next, done) })
			case step[1] == '-' && id >= 7:
				n.do(func(done func(error)) { n.c.Expire(m, done) })
			case step[1] == '-':
				n.do(func(done func(error)) { n.c.Remove(m.Number, done) })
			default:
				nodes[id] = n.join(describe(id, uint64(i+3), value))
			}

			heir, joined := nodes[2]
			if got := n.c.View().Inheritance(heir, n.c.View().Settings())[c.setting].Value; joined && got != want {
				t.Errorf("%s: after step %d of %s, the value is %q", c.story, i+1, c.steps, got)
			}
		}
	}
}

// A member's data must stay available, so only a new node is refused. No stranger learns a URL.
func TestOnlyNewNodesNeedTheFiles(t *testing.T) {
	n := newLeader(t, rows{})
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
