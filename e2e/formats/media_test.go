package formats

import (
	"encoding/json"
	"testing"
)

// From level 4 on, a fixture holds files and contacts. Its status posts last only a day, so
// TestReleasedStatusPostsOpen in e2e/upgrade reads them with the clock set back.
func TestReleasedMediaAndContactsOpen(t *testing.T) {
	t.Parallel()
	eachFixture(t, "testdata/*-level[4-9]-*.tar.gz", func(s *server, _ string) {
		kim, leo := s.login("kim", 1), s.login("leo", 1)
		s.expect(kim, "GET /v1/contacts", "", `"contacts":["leo"]`)
		s.expect(leo, "GET /v1/contacts", "", `"contacts":["kim"]`)

		find := func(name string) string {
			var list struct{ Media []struct{ ID string } }
			check(s.t, json.Unmarshal(s.expect(kim, "GET /v1/media?name="+name, ""), &list))
			if len(list.Media) != 1 {
				s.t.Fatalf("uploads named %s: %v", name, list.Media)
			}
			return list.Media[0].ID
		}
		first, second := find("first.json"), find("second.json")
		s.expect(leo, "GET /v1/media/"+first, "", `{"stored":"in Badger"}`)
		s.expect(leo, "GET /v1/media/"+second, "", `{"stored":"in the log"}`)
		s.expect(leo, "GET /v1/users/kim", "", `"picture":"`+first+`"`)
	})
}
