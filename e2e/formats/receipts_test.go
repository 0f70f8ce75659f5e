package formats

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"
)

// Bob's read receipts are still off, and what he has read meanwhile stays withheld once they are on.
func TestWithheldReadsOpen(t *testing.T) {
	t.Parallel()
	s := start(t, unpack(t, "testdata/receipts/level12.tar.gz"))
	alice, bob := s.login("alice", 1), s.login("bob", 1)
	s.expect(bob, "GET /v1/users/bob", "", `"readReceipts":"NOBODY"`)
	s.expect(bob, "GET /v1/conversations", "", `"readUpTo":"2"`)

	s.expect(bob, "PATCH /v1/users/bob", `{"privacy":{"readReceipts":"EVERYONE"}}`)
	s.expect(alice, "POST /v1/messages", message("bob", 3))
	var page struct{ Next string }
	check(t, json.Unmarshal(s.expect(bob, "GET /v1/messages", ""), &page))
	if status, text := s.call(bob, "POST /v1/messages/ack", fmt.Sprintf(`{"seq":%q}`, page.Next)); status != http.StatusNoContent {
		t.Fatalf("the ack: %d %s", status, text)
	}
	s.await(alice, "/v1/messages", `"deliveredUpTo":"3","readUpTo":"1"`)
}

// Bob has turned read receipts on between Alice's third and fourth message, so only a read of the fourth is reported.
func TestReceiptsPeriodsOpen(t *testing.T) {
	t.Parallel()
	s := start(t, unpack(t, "testdata/receipts/level13.tar.gz"))
	alice, bob := s.login("alice", 1), s.login("bob", 1)
	post := func(path, body string) {
		t.Helper()
		if status, text := s.call(bob, "POST /v1/messages/"+path, body); status != http.StatusNoContent {
			t.Fatalf("the %s: %d %s", path, status, text)
		}
	}

	post("read", `{"conversation":{"user":"alice"},"order":"3"}`)
	var page struct{ Next string }
	check(t, json.Unmarshal(s.expect(bob, "GET /v1/messages", ""), &page))
	post("ack", fmt.Sprintf(`{"seq":%q}`, page.Next))
	s.await(alice, "/v1/messages", `"deliveredUpTo":"4","readUpTo":"1"`)

	post("read", `{"conversation":{"user":"alice"},"order":"4"}`)
	s.await(alice, "/v1/messages", `"deliveredUpTo":"4","readUpTo":"4"`)
}
