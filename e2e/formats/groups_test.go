package formats

import (
	"encoding/json"
	"fmt"
	"testing"
)

// From level 2 on, a fixture holds a group. Its members, log and idempotency window must
// survive, and each member must get exactly the entries of its membership.
func TestReleasedGroupsOpen(t *testing.T) {
	t.Parallel()
	eachFixture(t, "testdata/*-level[2-9]-*.tar.gz", func(s *server, _ string) {
		erin, frank, grace := s.login("erin", 1), s.login("frank", 1), s.login("grace", 1)

		var list struct{ Groups []struct{ Group string } }
		check(s.t, json.Unmarshal(s.expect(frank, "GET /v1/groups", ""), &list))
		if len(list.Groups) != 1 {
			s.t.Fatalf("frank's groups: %v", list.Groups)
		}
		group := list.Groups[0].Group
		s.expect(frank, "GET /v1/groups/"+group, "", `"name":"Tea party"`, `"whoMayAdd":"ADMINS"`, `"memberCount":2`)
		s.expect(frank, "GET /v1/groups/"+group+"/members", "", `{"user":"erin","role":"OWNER"`, `{"user":"frank","role":"ADMIN"`)

		// Frank has acked the creation. Grace was offline until after her removal, at order 4.
		s.expectMailbox(frank, "erin 2: waits in Badger", "erin 3: an event", "frank 4: an event", "erin 5: waits in the log")
		s.expectMailbox(grace, "erin 1: an event", "erin 2: waits in Badger", "erin 3: an event", "frank 4: an event")

		send := func(n int) string {
			return fmt.Sprintf(`{"id":"01935b3e-6f2c-7a4e-9d1b-%012d","to":{"group":%q}}`, n, group)
		}
		s.expect(erin, "POST /v1/messages", send(1), `"duplicate":true`, `"order":"2"`)
		s.expect(erin, "POST /v1/messages", send(2), `"duplicate":true`, `"order":"5"`)
		s.expect(erin, "POST /v1/messages", send(3), `"order":"6"`)
	})
}
