//go:build e2e

package e2e

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
)

// A takedown ends every id of the bytes, whatever holds them. Deleting an account ends only its own.
func TestTakedownInS3(t *testing.T) {
	t.Parallel()
	s3 := startS3(t)
	s := startServer(t, append(s3.flags(), "--shards", "2", "--history", "forever")...)
	tokens := s.people(1, "alice", "bob")
	alice, bob, backend := s.mediaClient(tokens["alice/1"]), s.mediaClient(tokens["bob/1"]), s.mediaClient(s.apiKey())
	held, picture := alice.uploadText("illegal"), bob.uploadText("illegal")
	alice.say("bob", "IMAGE", `{"media":{"id":"`+held+`"}}`)
	bob.exchange(200, "PATCH", "/v1/users/bob", `{"picture":"`+picture+`"}`)
	backend.exchange(204, "DELETE", "/v1/server/media/"+bob.uploadText("illegal")+"?idOnly=true", "")
	var link struct{ URL string }
	bob.decode(201, "POST", "/v1/media/"+held+"/links", "", &link)
	s.ctl("media", "delete", picture)
	for _, id := range []string{held, picture, link.URL[strings.LastIndexByte(link.URL, '/')+1:]} {
		bob.exchange(404, "GET", "/v1/media/"+id, "")
	}
	s3.awaitObjects(0)

	own, shared, kept := alice.uploadText("own"), alice.uploadText("shared"), bob.uploadText("shared")
	alice.say("bob", "IMAGE", `{"media":{"id":"`+own+`"}}`)
	finish := s.beginUpload(tokens["alice/1"])
	s.ctl("user", "delete", "alice", "--media")
	if status := finish(); status != 403 {
		t.Errorf("an upload that outlasts its account gets %d", status)
	}
	bob.exchange(404, "GET", "/v1/media/"+own, "")
	bob.exchange(404, "GET", "/v1/media/"+shared, "")
	bob.expect(kept, []byte("shared"))
	backend.exchange(204, "DELETE", "/v1/server/users/bob?media=true", "")
	backend.exchange(404, "DELETE", "/v1/server/users/bob?media=true", "")
	s3.awaitObjects(0)
}

// A takedown leaves the thumbnail in the file's message, until a backend removes that.
func TestRemovalTakesTheThumbnail(t *testing.T) {
	t.Parallel()
	s := startServer(t, "--shards", "2", "--history", "forever")
	tokens := s.people(1, "alice", "bob")
	alice, backend := s.mediaClient(tokens["alice/1"]), s.mediaClient(s.apiKey())
	file := alice.uploadText("illegal")
	payload := `{"media":{"id":"` + file + `","thumbnail":"c21hbGw="}}`
	message := alice.say("bob", "IMAGE", payload)
	awaitThumbnail := func(want bool) {
		for path, device := range map[string]string{"/v1/messages": "bob/1", "/v1/conversations/alice/messages": "bob/1", "/v1/conversations/bob/messages": "alice/1"} {
			eventually(t, fmt.Sprintf("the thumbnail is in %s: %v", path, want), func() error {
				var page any
				s.mediaClient(tokens[device]).decode(200, "GET", path, "", &page)
				if strings.Contains(compact(page), base64.StdEncoding.EncodeToString([]byte(payload))) != want {
					return fmt.Errorf("it has %s", compact(page))
				}
				return nil
			})
		}
	}
	s.ctl("media", "delete", file)
	awaitThumbnail(true)
	backend.exchange(204, "DELETE", "/v1/server/users/bob/conversations/alice/messages/"+message, "")
	awaitThumbnail(false)
}

// beginUpload returns once the node waits for the body. finish sends it, and returns the status.
func (s *server) beginUpload(token string) (finish func() int) {
	conn, err := net.Dial("tcp", s.address)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { conn.Close() })
	responses := bufio.NewReader(conn)
	send := func(text string) int {
		fmt.Fprint(conn, text)
		response, err := http.ReadResponse(responses, nil)
		if err != nil {
			s.t.Fatal(err)
		}
		defer response.Body.Close()
		return response.StatusCode
	}
	send("POST /v1/media HTTP/1.1\r\nHost: " + s.address + "\r\nAuthorization: Bearer " + token + "\r\nExpect: 100-continue\r\nContent-Length: 4\r\n\r\n")
	return func() int { return send("late") }
}

// A node that missed a takedown deletes its copy when it returns.
func TestClusterMediaTakedown(t *testing.T) {
	c := startCluster(t, 3, "--shards", "2")
	token, key := c.people(1, "alice")["alice/1"], c.nodes[0].apiKey()
	id := c.nodes[0].mediaClient(token).uploadText("illegal")
	c.nodes[2].awaitMediaFiles(1)
	c.nodes[2].stop()
	c.nodes[0].backend(t, key).call(204, "DELETE /media/"+id, "")
	c.nodes[2].restart()
	for _, s := range c.nodes {
		s.backend(t, key).call(404, "GET /media/"+id, "")
		s.awaitMediaFiles(0)
	}
}

// With history, the object of an expired id leaves S3, and a held one stays as long as its message.
func TestMediaHoldsInS3(t *testing.T) {
	t.Parallel()
	s3 := startS3(t)
	s := startServer(t, append(s3.flags(), "--shards", "4", "--history", "forever", "--time-to-live", "3s", "--media-sweep-every", "1s")...)
	alice := s.mediaClient(s.people(1, "alice", "bob")["alice/1"])
	held := alice.uploadText("held")
	message := alice.say("bob", "IMAGE", `{"media":{"id":"`+held+`"}}`)
	alice.awaitGone(alice.uploadText("unused"))
	s3.awaitObjects(1)
	alice.expect(held, []byte("held"))
	alice.exchange(204, "DELETE", "/v1/conversations/bob/messages/"+message, "")
	alice.awaitGone(held)
	s3.awaitObjects(0)
}
