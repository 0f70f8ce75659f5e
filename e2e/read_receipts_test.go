//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// awaitBody repeats a GET until its JSON has every part.
func (s *server) awaitBody(path, token string, parts ...string) {
	s.t.Helper()
	eventually(s.t, "GET "+path, func() error {
		_, body := s.rest("GET "+path, token, "")
		for _, part := range parts {
			if text := compact(body); !strings.Contains(text, part) {
				return fmt.Errorf("%s lacks %s", text, part)
			}
		}
		return nil
	})
}

// With Bob's read receipts off, no node tells Alice more than "delivered", also after a crash of all
// and once they are on again. His own devices and his group still learn what he has read.
func TestReadReceiptsCanBeTurnedOff(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, "--shards", "4", "--history", "forever")
	one, two, three := c.nodes[0], c.nodes[1], c.nodes[2]
	tokens := c.people(2, "alice", "bob")
	alice, phone, laptop := tokens["alice/1"], tokens["bob/1"], tokens["bob/2"]
	send := func(to string) {
		t.Helper()
		one.expectStatus(200, "POST /v1/messages", alice, fmt.Sprintf(`{"id":%q,"to":%s,"payload":"aGk="}`, newID(), conversationText(to)))
	}
	read := func(peer string, order int) {
		t.Helper()
		two.expectStatus(204, "POST /v1/messages/read", phone, fmt.Sprintf(`{"conversation":%s,"order":"%d"}`, conversationText(peer), order))
	}
	setPrivacy := func(privacy string) {
		three.expectStatus(200, "PATCH /v1/users/bob", laptop, `{"privacy":`+privacy+`}`)
	}
	aliceLearns := func(delivered, read int) {
		t.Helper()
		receipt := fmt.Sprintf(`"deliveredUpTo":"%d","readUpTo":"%d"`, delivered, read)
		for _, s := range c.nodes {
			s.awaitBody("/v1/messages", alice, `"conversation":{"user":"bob"},`+receipt)
			s.awaitBody("/v1/conversations?details=true", alice, `"receipt":{`+receipt)
		}
	}
	send("bob")
	read("alice", 1)
	aliceLearns(1, 1)

	setPrivacy(`{"readReceipts":"NOBODY"}`)
	setPrivacy(`{"lastSeen":"CONTACTS","groups":"EVERYONE"}`) // as a client that does not know the setting
	one.awaitBody("/v1/users/bob", phone, `"readReceipts":"NOBODY"`)
	send("bob")
	three.awaitBody("/v1/conversations?unread=true", laptop, `"user":"alice"`)
	read("alice", 2)
	three.awaitBody("/v1/conversations?unread=true", laptop, `"conversations":[]`)
	three.awaitBody("/v1/messages", laptop, `"by":"bob","conversation":{"user":"alice"},"deliveredUpTo":"1","readUpTo":"2"`)
	aliceLearns(1, 1) // only the ack delivers
	two.expectStatus(204, "POST /v1/messages/ack", phone, fmt.Sprintf(`{"seq":%q}`, two.expectStatus(200, "GET /v1/messages", phone, "")["next"]))
	aliceLearns(2, 1)

	group := fmt.Sprint(one.expectStatus(201, "POST /v1/groups", alice, `{"members":["bob"]}`)["group"])
	two.awaitBody("/v1/groups", phone, group)
	send(group)
	read(group, 2)
	three.awaitBody("/v1/groups/"+group+"/receipts?order=2", alice, `"read":["bob"]`)

	one.expectStatus(204, "PUT /v1/contacts/bob", alice, "")
	views := fmt.Sprint("/v1/statuses/", one.expectStatus(201, "POST /v1/statuses", alice, `{"payload":"aGk="}`)["id"], "/views")
	two.expectStatus(204, "POST "+views, phone, "")
	three.awaitBody(views, alice, `"users":[]`)

	send("bob") // the phone reads this message while it is offline
	for _, s := range c.nodes {
		s.kill()
	}
	for _, s := range c.nodes {
		s.start()
	}
	for _, s := range c.nodes {
		s.waitReady()
	}
	c.awaitReplicated()
	setPrivacy(`{"readReceipts":"EVERYONE"}`)
	read("alice", 2) // as a device that repeats its last read
	read("alice", 3)
	send("bob")
	two.expectStatus(204, "POST /v1/messages/ack", phone, fmt.Sprintf(`{"seq":%q}`, two.expectStatus(200, "GET /v1/messages", phone, "")["next"]))
	aliceLearns(4, 1)

	read("alice", 4)
	aliceLearns(4, 4)
	two.expectStatus(204, "POST "+views, phone, "")
	three.awaitBody(views, alice, `"users":["bob"]`)
}
