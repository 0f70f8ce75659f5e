//go:build linux

package media

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// A takedown deletes every media id whose file has the same content, even if a message or a profile refers to the id.
// Deleting an account deletes only the account's own media ids.
func TestTakedownInS3(t *testing.T) {
	t.Parallel()
	s3 := harness.StartS3(t)
	s := harness.StartServer(t, append(s3.Flags(), "--shards", "2", "--history", "forever")...)
	tokens := s.People(1, "alice", "bob")
	alice, bob, backend := s.MediaClient(tokens["alice/1"]), s.MediaClient(tokens["bob/1"]), s.MediaClient(s.APIKey())
	held, picture := alice.UploadText("illegal"), bob.UploadText("illegal")
	alice.Say("bob", "IMAGE", `{"media":{"id":"`+held+`"}}`)
	bob.Exchange(200, "PATCH", "/v1/users/bob", `{"picture":"`+picture+`"}`)
	backend.Exchange(204, "DELETE", "/v1/server/media/"+bob.UploadText("illegal")+"?idOnly=true", "")
	var link struct{ URL string }
	bob.Decode(201, "POST", "/v1/media/"+held+"/links", "", &link)
	s.Ctl("media", "delete", picture)
	for _, id := range []string{held, picture, link.URL[strings.LastIndexByte(link.URL, '/')+1:]} {
		bob.Exchange(404, "GET", "/v1/media/"+id, "")
	}
	s3.AwaitObjects(0)

	own, shared, kept := alice.UploadText("own"), alice.UploadText("shared"), bob.UploadText("shared")
	alice.Say("bob", "IMAGE", `{"media":{"id":"`+own+`"}}`)
	finish := beginUpload(s, tokens["alice/1"])
	s.Ctl("user", "delete", "alice", "--media", "--yes")
	if status := finish(); status != 403 {
		t.Errorf("an upload that outlasts its account gets %d", status)
	}
	bob.Exchange(404, "GET", "/v1/media/"+own, "")
	bob.Exchange(404, "GET", "/v1/media/"+shared, "")
	bob.Expect(kept, []byte("shared"))
	backend.Exchange(204, "DELETE", "/v1/server/users/bob?media=true", "")
	backend.Exchange(404, "DELETE", "/v1/server/users/bob?media=true", "")
	s3.AwaitObjects(0)
}

// A takedown leaves the thumbnail in the message that refers to the file, until a backend removes the message.
func TestRemovalTakesTheThumbnail(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "2", "--history", "forever")
	tokens := s.People(1, "alice", "bob")
	alice, backend := s.MediaClient(tokens["alice/1"]), s.MediaClient(s.APIKey())
	file := alice.UploadText("illegal")
	payload := `{"media":{"id":"` + file + `","thumbnail":"c21hbGw="}}`
	message := alice.Say("bob", "IMAGE", payload)
	awaitThumbnail := func(want bool) {
		for path, device := range map[string]string{"/v1/messages": "bob/1", "/v1/conversations/alice/messages": "bob/1", "/v1/conversations/bob/messages": "alice/1"} {
			harness.Eventually(t, fmt.Sprintf("the thumbnail is in %s: %v", path, want), func() error {
				var page any
				s.MediaClient(tokens[device]).Decode(200, "GET", path, "", &page)
				if strings.Contains(harness.JSON(page), base64.StdEncoding.EncodeToString([]byte(payload))) != want {
					return fmt.Errorf("it has %s", harness.JSON(page))
				}
				return nil
			})
		}
	}
	s.Ctl("media", "delete", file)
	awaitThumbnail(true)
	backend.Exchange(204, "DELETE", "/v1/server/users/bob/conversations/alice/messages/"+message, "")
	awaitThumbnail(false)
}

// beginUpload returns once the node waits for the body. finish sends it, and returns the status.
func beginUpload(s *harness.Server, token string) (finish func() int) {
	conn, err := net.Dial("tcp", s.Address)
	if err != nil {
		s.T.Fatal(err)
	}
	s.T.Cleanup(func() { conn.Close() })
	responses := bufio.NewReader(conn)
	send := func(text string) int {
		fmt.Fprint(conn, text)
		response, err := http.ReadResponse(responses, nil)
		if err != nil {
			s.T.Fatal(err)
		}
		defer response.Body.Close()
		return response.StatusCode
	}
	send("POST /v1/media HTTP/1.1\r\nHost: " + s.Address + "\r\nAuthorization: Bearer " + token + "\r\nExpect: 100-continue\r\nContent-Length: 4\r\n\r\n")
	return func() int { return send("late") }
}

// A node that missed a takedown deletes its copy when it returns.
func TestClusterMediaTakedown(t *testing.T) {
	c := harness.StartCluster(t, 3, "--shards", "2")
	token, key := c.People(1, "alice")["alice/1"], c.Nodes[0].APIKey()
	id := c.Nodes[0].MediaClient(token).UploadText("illegal")
	c.Nodes[2].AwaitMediaFiles(1)
	c.Nodes[2].Stop()
	c.Nodes[0].Backend(t, key).Call(204, "DELETE /media/"+id, "")
	c.Nodes[2].Restart()
	for _, s := range c.Nodes {
		s.Backend(t, key).Call(404, "GET /media/"+id, "")
		s.AwaitMediaFiles(0)
	}
}

// With history on, an expired id's object is deleted from S3, but an object that a message refers to stays as long as
// the message.
func TestMediaHoldsInS3(t *testing.T) {
	t.Parallel()
	s3 := harness.StartS3(t)
	s := harness.StartServer(t, append(s3.Flags(), "--shards", "4", "--history", "forever", "--time-to-live", "3s", "--media-sweep-every", "1s")...)
	alice := s.MediaClient(s.People(1, "alice", "bob")["alice/1"])
	held := alice.UploadText("held")
	message := alice.Say("bob", "IMAGE", `{"media":{"id":"`+held+`"}}`)
	awaitGone(alice, alice.UploadText("unused"))
	s3.AwaitObjects(1)
	alice.Expect(held, []byte("held"))
	alice.Exchange(204, "DELETE", "/v1/conversations/bob/messages/"+message, "")
	awaitGone(alice, held)
	s3.AwaitObjects(0)
}
