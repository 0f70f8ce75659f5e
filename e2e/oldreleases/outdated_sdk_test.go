//go:build linux

package oldreleases

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// The outdated SDK can still read, but each of its sends fails with "update the app", whether or not the operator has
// set rules. After an update, the app can send immediately with its existing store, even before it has replaced its
// keys.
func TestOutdatedSDKIsRefused(t *testing.T) {
	t.Parallel()
	outdated, current := harness.OutdatedSDK.Program(t, "talker"), harness.CurrentProgram(t, "talker")
	s := harness.StartServer(t)
	for _, user := range []string{"nina", "olga", "otto", "plain"} {
		harness.Register(t, s, user, "correct horse")
	}
	nina := harness.NewTalker(t, s, "nina", current)

	for user, updated := range map[string]string{"olga": current, "otto": harness.OldestEncrypting.Program(t, "talker")} {
		d := harness.NewTalker(t, s, user, outdated)
		group := nina.Do("create", user)
		for _, to := range []string{"nina", "plain", group} {
			if result := d.Do("try", to, "one", "two"); !strings.Contains(result, "update the app") {
				t.Errorf("a message of %s to %s gets %q", user, to, result)
			}
		}
		nina.Tells(user, "still-read", d)

		d.Stop()
		d.Program = updated
		d.Launch()
		d.Do("say", "plain", "updated")
		d.Tells("nina", "updated", nina) // so none of the refused messages has reached her
		d.Tells(group, "updated-to-all", nina)
	}
}

// The manual allows a third-party implementation of the SDKs' cipher suite to publish keys without a version. The
// server must refuse only the keys of the outdated SDK.
func TestOnlyOutdatedKeysAreRefused(t *testing.T) {
	t.Parallel()
	r := harness.NewKeyReader(t)
	publish := func(user, prekeyID string) {
		prekey := fmt.Sprintf(`{"kind":"curve25519","id":%q,"key":%q,"lastResort":true}`, prekeyID, strings.Repeat("A", 43)+"=")
		r.May(user, "PUT /prekeys", `{"suite":"rookery.olm.v1","identity":"aGk=","certificate":"aGk=","prekeys":[`+prekey+`]}`)
	}

	publish("ann", "1")
	l := r.Server.Listener(r.Tokens["ann"])
	l.Write(fmt.Sprintf(`{"send":{"id":%q,"to":{"user":"ola"},%s}}`, harness.NewID(), harness.PlainFields))
	l.Expect("sent")
	r.May("ann", "POST /statuses", "{"+harness.PlainFields+"}")

	publish("ben", strings.Repeat("00", 12))
	r.Gets("app_outdated", "ben", "POST /statuses", "{"+harness.PlainFields+"}")
}
