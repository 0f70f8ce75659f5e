package session

import (
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const (
	groupTyping = `{"ref":50,"typing":{"conversation":{"group":"g_1"},"on":true}}`
	groupRead   = `{"ref":51,"read":{"conversation":{"group":"g_1"},"order":"2"}}`
)

func groupSendLine(id byte) string {
	return strings.Replace(sendLine(id), `"user":"bob"`, `"group":"g_1"`, 1)
}

// newGroupScene returns a live session of account 77.
func newGroupScene(t *testing.T, change func(*Config)) *scene {
	t.Helper()
	s := newScene(t, change)
	s.open()
	s.write(`{"hello":{"token":"good"}}`)
	s.reply(&nodepb.Attached{Session: 5, Account: 77})
	s.reply(&nodepb.Page{Session: 5, End: true})
	s.trace = nil
	return s
}

// expectAccount checks the account in the last input to an actor.
func (s *scene) expectAccount(want uint64) {
	s.t.Helper()
	last := s.told[len(s.told)-1]
	if got := last.(interface{ GetAccount() uint64 }).GetAccount(); got != want {
		s.t.Errorf("account %d, want %d, in %v", got, want, last)
	}
}

// Sends and typing go to the group's actor, and reads to the user's own.
func TestFramesForAGroup(t *testing.T) {
	s := newGroupScene(t, nil)
	s.write(groupSendLine(1), groupTyping, groupRead)
	s.expect("g_1: send 1 after 0 id 1 others []", "g_1: typing", "alice: read 2 of g_1")
}

func TestSignalsAndWatchesTakeNoGroup(t *testing.T) {
	s := newGroupScene(t, nil)
	s.write(`{"signalTo":{"to":{"group":"g_1"}}}`, `{"watch":{"users":["g_1"]}}`)
	s.expect(`< {"error":{"code":"permission_denied","message":"signalTo.to.group: you are not a member"…`,
		`< {"error":{"code":"invalid_argument","message":"watch.users[0]: must not begin with g_…`)
}

// A group knows members by account. A user needs none.
func TestOnlyGroupsGetTheAccount(t *testing.T) {
	s := newGroupScene(t, nil)
	if !s.hibernate() {
		t.Fatal("awake")
	}
	for line, want := range map[string]uint64{groupSendLine(1): 77, groupTyping: 77, sendLine(2): 0, `{"typing":{"conversation":{"user":"bob"}}}`: 0} {
		s.write(line)
		s.expectAccount(want)
	}
}

// A session takes its account from each attachment.
func TestReattachingBringsTheAccount(t *testing.T) {
	s := newScene(t, nil)
	s.attach()
	s.g.LeaderChanged(is("alice"))
	s.g.Flush()
	s.reply(&nodepb.Attached{Tag: s.lastAttach(), Session: 5, Account: 77})
	s.write(groupSendLine(1))
	s.expectAccount(77)
}

func TestFullCopyQuotaDoesNotStopGroupSends(t *testing.T) {
	s := newGroupScene(t, nil)
	s.reply(&nodepb.Devices{Session: 5, Others: []uint32{2}, Full: true})
	s.write(groupSendLine(1), sendLine(2))
	s.expect("g_1: send 1 after 0 id 1 others []", "bob: send 2 after 0 id 2 others [2] full")
}

func TestInFlightBoundOfAGroup(t *testing.T) {
	s := newGroupScene(t, func(c *Config) { c.Limits.InFlightPerConversation = 2 })
	s.write(groupSendLine(1), groupSendLine(2), sendLine(3), groupSendLine(4))
	s.expect("g_1: send 1 after 0 id 1 others []", "g_1: send 2 after 1 id 2 others []", "bob: send 3 after 0 id 3 others []", "pause")
	s.reply(&nodepb.Sent{Tag: s.tagOf(1), Order: 2, Time: 1})
	s.expect("g_1: send 4 after 2 id 4 others []", "resume",
		`< {"ref":1,"sent":{"id":"`+uuidOf(1)+`","conversation":{"group":"g_1"},"order":"2","time":"1"}}`)
}

// A group at its delivery rate holds up later sends to it, and no others.
func TestRefusalBlocksOnlyThatGroup(t *testing.T) {
	s := newGroupScene(t, nil)
	s.write(groupSendLine(1))
	s.reply(&nodepb.Refused{Tag: s.tagOf(1), Fault: fault.New(fault.RateLimited, "", "to.group: busy")})
	s.trace = nil
	s.write(groupSendLine(2), sendLine(3), groupSendLine(1))
	s.expect("bob: send 2 after 0 id 3 others []", "g_1: send 3 after 0 id 1 others []",
		`< {"ref":2,"error":{"id":"`+uuidOf(2)+`","code":"failed_precondition","reason":"out_of_order"…`)
}

func TestGroupTrafficReachesTheDevice(t *testing.T) {
	s := newGroupScene(t, nil)
	s.reply(&nodepb.Push{Session: 5, Entry: &storepb.Entry{Seq: 1, Body: &storepb.Entry_GroupEvent{
		GroupEvent: &storepb.GroupEvent{Group: "g_1", Order: 1, Change: storepb.GroupEvent_DELETED}}}})
	s.reply(&nodepb.Notice{From: &nodepb.Origin{User: "bob", Device: 2}, On: true, Group: "g_1"})
	s.write(`{"ack":{"seq":"1"}}`)
	s.expect(`< {"groupEvent":{"seq":"1","group":"g_1","order":"1","deleted":{}}}`,
		`< {"typing":{"from":{"user":"bob","device":2},"conversation":{"group":"g_1"},"on":true}}`, "alice: ack 1")
}

func TestGroupMetrics(t *testing.T) {
	s := newGroupScene(t, nil)
	s.write(groupSendLine(1), sendLine(2))
	for i, peer := range []string{"g_1", "bob"} {
		s.reply(&nodepb.Push{Session: 5, Previous: uint64(i), Entry: &storepb.Entry{
			Seq: uint64(i + 1), Body: &storepb.Entry_Message{Message: &storepb.Message{From: "bob", Peer: peer}}}})
	}
	m := s.g.metrics
	for counter, want := range map[prometheus.Counter]float64{m.Sends: 2, m.GroupSends: 1, m.Delivers: 2, m.GroupDelivers: 1} {
		var got dto.Metric
		if err := counter.Write(&got); err != nil || got.GetCounter().GetValue() != want {
			t.Errorf("%v: %v, %v; want %v", counter.Desc(), &got, err, want)
		}
	}
}
