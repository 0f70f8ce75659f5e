package session

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/moderation/rules"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

func outdatedScene(t *testing.T) *scene {
	s := newScene(t, nil)
	s.open()
	s.write(`{"ref":1,"hello":{"token":"good"}}`)
	s.reply(&nodepb.Attached{Session: 5, Outdated: true})
	s.reply(&nodepb.Page{Session: 5, End: true})
	s.trace = nil
	return s
}

// Nothing that an outdated device sends reaches an actor. An app that has just been updated needs a
// moment to replace its keys, so the first refusals must not be final.
func TestOutdatedDeviceCannotSend(t *testing.T) {
	s := outdatedScene(t)
	s.write(sendLine(1))
	s.expect(`< {"ref":1,"error":{"id":"` + uuidOf(1) + `","code":"unavailable",…`)

	s.now = s.now.Add(limits.KeysUpdate)
	s.write(sendLine(1), `{"ref":2,"signalTo":{"to":{"user":"bob"},"bytes":"aGk="}}`)
	s.expect(`< {"ref":1,"error":{"id":"`+uuidOf(1)+`","code":"failed_precondition","reason":"app_outdated",…`,
		`< {"ref":2,"error":{"code":"failed_precondition","reason":"app_outdated",…`)
}

// The request to reconnect can be lost with the leader that took the new keys.
func TestUpdatedDeviceReconnects(t *testing.T) {
	s := outdatedScene(t)
	s.g.Lost(7, "alice")
	s.g.Flush()
	s.trace = nil
	s.reply(&nodepb.Attached{Tag: s.lastAttach(), Session: 5})
	s.expect("close 1013 this device's keys have changed; reconnect")
}

// The rule encrypt refuses every upload of keys, so updating the app would not help.
func TestOutdatedDeviceSendsWhereNobodyEncrypts(t *testing.T) {
	s := outdatedScene(t)
	config := func() rules.Config { return rules.Config{Cannot: []string{string(rules.Encrypt)}} }
	s.g.UseRules(rules.New(nil, config, prometheus.NewRegistry()), func(func()) bool { return false })
	s.write(sendLine(1))
	s.expect("bob: send 1 after 0 id 1 others []")
}
