//go:build linux

package messaging

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// awaitBody repeats a GET until its JSON has every part.
func awaitBody(s *harness.Server, path, token string, parts ...string) {
	s.T.Helper()
	harness.Eventually(s.T, "GET "+path, func() error {
		_, body := s.REST("GET "+path, token, "")
		for _, part := range parts {
			if text := harness.JSON(body); !strings.Contains(text, part) {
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
	c := harness.StartCluster(t, 3, "--shards", "4", "--history", "forever")
	one, two, three := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	tokens := c.People(2, "alice", "bob")
	alice, phone, laptop := tokens["alice/1"], tokens["bob/1"], tokens["bob/2"]
	send := func(to string) {
		t.Helper()
		one.ExpectStatus(200, "POST /v1/messages", alice, fmt.Sprintf(`{"id":%q,"to":%s,"payload":"aGk="}`, harness.NewID(), harness.ConversationText(to)))
	}
	read := func(peer string, order int) {
		t.Helper()
		two.ExpectStatus(204, "POST /v1/messages/read", phone, fmt.Sprintf(`{"conversation":%s,"order":"%d"}`, harness.ConversationText(peer), order))
	}
	setPrivacy := func(privacy string) {
		three.ExpectStatus(200, "PATCH /v1/users/bob", laptop, `{"privacy":`+privacy+`}`)
	}
	aliceLearns := func(delivered, read int) {
		t.Helper()
		receipt := fmt.Sprintf(`"deliveredUpTo":"%d","readUpTo":"%d"`, delivered, read)
		for _, s := range c.Nodes {
			awaitBody(s, "/v1/messages", alice, `"conversation":{"user":"bob"},`+receipt)
			awaitBody(s, "/v1/conversations?details=true", alice, `"receipt":{`+receipt)
		}
	}
	send("bob")
	read("alice", 1)
	aliceLearns(1, 1)

	setPrivacy(`{"readReceipts":"NOBODY"}`)
	setPrivacy(`{"lastSeen":"CONTACTS","groups":"EVERYONE"}`) // as a client that does not know the setting
	awaitBody(one, "/v1/users/bob", phone, `"readReceipts":"NOBODY"`)
	send("bob")
	awaitBody(three, "/v1/conversations?unread=true", laptop, `"user":"alice"`)
	read("alice", 2)
	awaitBody(three, "/v1/conversations?unread=true", laptop, `"conversations":[]`)
	awaitBody(three, "/v1/messages", laptop, `"by":"bob","conversation":{"user":"alice"},"deliveredUpTo":"1","readUpTo":"2"`)
	aliceLearns(1, 1) // only the ack delivers
	two.ExpectStatus(204, "POST /v1/messages/ack", phone, fmt.Sprintf(`{"seq":%q}`, two.ExpectStatus(200, "GET /v1/messages", phone, "")["next"]))
	aliceLearns(2, 1)

	group := fmt.Sprint(one.ExpectStatus(201, "POST /v1/groups", alice, `{"members":["bob"]}`)["group"])
	awaitBody(two, "/v1/groups", phone, group)
	send(group)
	read(group, 2)
	awaitBody(three, "/v1/groups/"+group+"/receipts?order=2", alice, `"read":["bob"]`)

	one.ExpectStatus(204, "PUT /v1/contacts/bob", alice, "")
	views := fmt.Sprint("/v1/statuses/", one.ExpectStatus(201, "POST /v1/statuses", alice, `{"payload":"aGk="}`)["id"], "/views")
	two.ExpectStatus(204, "POST "+views, phone, "")
	awaitBody(three, views, alice, `"users":[]`)

	send("bob") // the phone reads this message while it is offline
	for _, s := range c.Nodes {
		s.Kill()
	}
	for _, s := range c.Nodes {
		s.Start()
	}
	for _, s := range c.Nodes {
		s.WaitReady()
	}
	c.AwaitReplicated()
	setPrivacy(`{"readReceipts":"EVERYONE"}`)
	read("alice", 2) // as a device that repeats its last read
	read("alice", 3)
	send("bob")
	two.ExpectStatus(204, "POST /v1/messages/ack", phone, fmt.Sprintf(`{"seq":%q}`, two.ExpectStatus(200, "GET /v1/messages", phone, "")["next"]))
	aliceLearns(4, 1)

	read("alice", 4)
	aliceLearns(4, 4)
	two.ExpectStatus(204, "POST "+views, phone, "")
	awaitBody(three, views, alice, `"users":["bob"]`)
}
