package formats

import "testing"

// One timer and one dismissal are in Badger, and one of each is in the log.
func TestTimersAndDismissalsOpen(t *testing.T) {
	t.Parallel()
	eachFixture(t, "testdata/*-timers-*.tar.gz", func(s *server, _ string) {
		wendy := s.login("wendy", 1)
		s.expect(wendy, "GET /v1/groups", "", `"timers":[{"seconds":60,`, `{"seconds":90,`)
		s.expect(wendy, "POST /v1/contacts/lookup", `{"users":["id1","xavier"]}`, `"xavier"`)
		s.expect(s.login("xavier", 1), "GET /v1/conversations", "", `"unread":1`)
	})
}
