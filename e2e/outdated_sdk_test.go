//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// outdatedSDK takes a user whose keys it cannot get for one without keys, and sends plaintext.
const outdatedSDK release = "0.2"

// The outdated SDK still reads, but each of its sends ends with "update the app", with or without rules. An
// updated app sends at once from the same store, before it has replaced its keys.
func TestOutdatedSDKIsRefused(t *testing.T) {
	t.Parallel()
	outdated, current := outdatedSDK.program(t, "talker"), currentProgram(t, "talker")
	s := startServer(t)
	for _, user := range []string{"nina", "olga", "otto", "plain"} {
		register(t, s, user, "correct horse")
	}
	nina := newTalker(t, s, "nina", current)

	for user, updated := range map[string]string{"olga": current, "otto": oldestEncrypting.program(t, "talker")} {
		d := newTalker(t, s, user, outdated)
		group := nina.do("create", user)
		for _, to := range []string{"nina", "plain", group} {
			if result := d.do("try", to, "one", "two"); !strings.Contains(result, "update the app") {
				t.Errorf("a message of %s to %s gets %q", user, to, result)
			}
		}
		nina.tells(user, "still-read", d)

		d.stop()
		d.program = updated
		d.launch()
		d.do("say", "plain", "updated")
		d.tells("nina", "updated", nina) // so none of the refused messages has reached her
		d.tells(group, "updated-to-all", nina)
	}
}

// The manual lets another implementation of the SDKs' suite publish no version. Only the outdated SDK's keys are refused.
func TestOnlyOutdatedKeysAreRefused(t *testing.T) {
	t.Parallel()
	r := newKeyReader(t)
	publish := func(user, prekeyID string) {
		prekey := fmt.Sprintf(`{"kind":"curve25519","id":%q,"key":%q,"lastResort":true}`, prekeyID, strings.Repeat("A", 43)+"=")
		r.may(user, "PUT /prekeys", `{"suite":"rookery.olm.v1","identity":"aGk=","certificate":"aGk=","prekeys":[`+prekey+`]}`)
	}

	publish("ann", "1")
	l := r.server.listener(r.tokens["ann"])
	l.write(fmt.Sprintf(`{"send":{"id":%q,"to":{"user":"ola"},%s}}`, newID(), plainFields))
	l.expect("sent")
	r.may("ann", "POST /statuses", "{"+plainFields+"}")

	publish("ben", strings.Repeat("00", 12))
	r.gets("app_outdated", "ben", "POST /statuses", "{"+plainFields+"}")
}
