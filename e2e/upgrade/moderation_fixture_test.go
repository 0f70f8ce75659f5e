//go:build linux && amd64

package upgrade

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// Reports, the audit log, rewrites and the count of strangers expire, so the node runs at the time
// at which the fixture was written. It has no hook, so a rewritten payload can come only from a row.
func TestReleasedReportsAndRewritesOpen(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"moderation-0ab14f5", "takedowns-b99494a"} {
		t.Run(name, func(t *testing.T) {
			checkModerationFixture(t, harness.Path("e2e/formats/testdata/format4-level8-"+name+".tar.gz"))
		})
	}
}

func checkModerationFixture(t *testing.T, archive string) {
	s, _ := startWhenWritten(t, archive, "--strangers-per-day=1", "--strangers-per-day-new=1")
	expect := func(got any, want ...string) {
		t.Helper()
		for _, w := range want {
			if !strings.Contains(fmt.Sprint(got), w) {
				t.Errorf("%s is missing from %v", w, got)
			}
		}
	}
	expect(s.CtlOutput("report", "list", "--json"), "badger-open", "log-open", "Kioq")
	expect(s.CtlOutput("report", "list", "resolved"), "badger-resolved", "log-resolved")
	expect(s.CtlOutput("audit", "api-key"), "badger-outsider", "log-outsider")
	expect(s.CtlOutput("audit", "operator"), "judy")

	login := func(user string) string {
		body := fmt.Sprintf(`{"user":%q,"password":"correct horse","device":1}`, user)
		return fmt.Sprint(s.ExpectStatus(201, "POST /v1/tokens", "", body)["token"])
	}
	send := func(token, id, kind, to string) map[string]any {
		_, out := s.REST("POST /v1/messages", token, fmt.Sprintf(`{"id":%q,"to":{%q:%q},"payload":"YmFk"}`, id, kind, to))
		return out
	}
	const rewritten = "01935b3e-6f2c-7a4e-9d1b-000000000001"
	for _, in := range []string{"badger", "log"} {
		owner, member := login(in+"-owner"), login(in+"-member")
		group := regexp.MustCompile(`g_[^ \]]+`).FindString(fmt.Sprint(s.ExpectStatus(200, "GET /v1/groups", owner, "")))
		expect(send(owner, rewritten, "user", in+"-member"), "duplicate:true", "payload:Kioq")
		expect(send(owner, rewritten, "group", group), "duplicate:true", "payload:Kioq")

		// Only the owner has used up its one stranger. A contact from the backend is no stranger.
		expect(send(owner, harness.NewID(), "user", "carol"), "reason:strangers")
		expect(send(member, harness.NewID(), "user", "carol"), "order:1")
		expect(send(member, harness.NewID(), "user", in+"-outsider"), "order:1")
	}
}

// Each report quotes one message truly and once more falsely. A purge has since removed that message.
func TestReleasedVerdictsOpen(t *testing.T) {
	t.Parallel()
	s, _ := startWhenWritten(t, harness.Path("e2e/formats/testdata/format4-level9-purges-e29a230.tar.gz"))
	list := s.CtlOutput("report", "list")
	for _, line := range []string{"[matches the server's copy]  spam", "[differs from the server's copy]  forged"} {
		if strings.Count(list, line) != 2 {
			t.Errorf("want %q from Badger and from the log:\n%s", line, list)
		}
	}
}
