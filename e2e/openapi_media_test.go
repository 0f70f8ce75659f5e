//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/openapitest"
)

// media walks the calls for media and uploads.
func (w *walk) media(t *testing.T) {
	s := startWalkServer(t, "--shards", "4", "--media-size", "1KiB")
	tokens := s.people(1, "alice", "bob")
	client := func(token string) mediaClient {
		c := s.mediaClient(token)
		c.http = w.client()
		return c
	}
	alice, bob, anyone := client(tokens["alice/1"]), client(tokens["bob/1"]), client("")

	path := "/v1/media/" + alice.upload("type=image&name=cat.png", "image/png", []byte("a cat")).ID
	contentType, body := form("type", "audio", "file", "a song")
	alice.exchange(201, "POST", "/v1/media", body, contentType)
	alice.exchange(400, "POST", "/v1/media", "")
	alice.exchange(413, "POST", "/v1/media?type=image", strings.Repeat("x", 1025))
	alice.exchange(200, "GET", "/v1/media?limit=1", "")
	alice.exchange(400, "GET", "/v1/media?sha256=x", "")
	header, _ := bob.exchange(200, "GET", path, "")
	for status, h := range map[int]string{206: "Range: bytes=1-2", 304: "If-None-Match: " + header.Get("Etag"), 412: `If-Match: "0"`, 416: "Range: bytes=9-"} {
		bob.exchange(status, "GET", path, "", h)
	}
	var link struct{ URL string }
	bob.decode(201, "POST", path+"/links", "", &link)
	anyone.exchange(200, "GET", strings.TrimPrefix(link.URL, "http://"+s.address), "")
	anyone.exchange(403, "GET", path+"?signature=x", "")
	bob.exchange(200, "POST", path+"/renew", "")
	bob.exchange(200, "GET", path+"/expiry", "")
	bob.exchange(403, "DELETE", path, "")
	alice.exchange(204, "DELETE", path, "")
	for _, call := range [][2]string{{"GET", ""}, {"DELETE", ""}, {"POST", "/links"}, {"POST", "/renew"}, {"GET", "/expiry"}} {
		alice.exchange(404, call[0], path+call[1], "")
	}

	anyone.exchange(204, "OPTIONS", "/v1/uploads", "")
	alice.exchange(400, "POST", "/v1/uploads", "", tusVersion)
	alice.exchange(412, "POST", "/v1/uploads", "")
	alice.exchange(413, "POST", "/v1/uploads", "", tusVersion, tusLength(1<<30))
	alice.exchange(415, "POST", "/v1/uploads", "x", tusVersion, tusLength(1))
	path = alice.createUpload(2, tusMetadata("name", "a.txt"))
	alice.exchange(400, "PATCH", path, "x", tusVersion, tusBody)
	alice.exchange(413, "PATCH", path, "xyz", tusAt(0)...)
	alice.exchange(415, "PATCH", path, "x", tusVersion)
	alice.appendAt(path, 0, []byte("xy"))
	alice.expectOffset(path, 2)
	alice.exchange(400, "DELETE", path+"?offset=1", "", tusVersion)
	alice.exchange(400, "DELETE", "/v1/media/"+absentMedia(1)[0]+"?idOnly=true", "")
	alice.exchange(204, "DELETE", path, "", tusVersion)
	for _, method := range []string{"HEAD", "PATCH", "DELETE"} {
		alice.exchange(404, method, path, "", tusAt(0)...)
		alice.exchange(412, method, path, "", "Tus-Resumable: 0.2.2")
	}
	serverMedia(t, client(s.apiKey()), alice)
}

func isServerMediaCall(c *openapitest.Call) bool {
	return strings.HasPrefix(c.Path, "/v1/server/media") || strings.HasPrefix(c.Path, "/v1/server/uploads")
}

// serverMedia walks the same calls with an API key. The files are larger than any other body may be.
func serverMedia(t *testing.T, backend, alice mediaClient) {
	const files, uploads, bot = "/v1/server/media", "/v1/server/uploads", "?user=%2B15550100"
	large := strings.Repeat("x", 600<<10)
	backend.exchange(201, "PUT", "/v1/server/users/+15550100", "")
	var stored struct{ ID string }
	backend.decode(201, "POST", files+bot, large, &stored)
	alice.exchange(200, "GET", "/v1/media/"+stored.ID, "")
	backend.exchange(413, "POST", files+bot+"&type=image", large[:1025])
	var listed struct{ Media []struct{ ID string } }
	if backend.decode(200, "GET", files+bot, "", &listed); len(listed.Media) != 1 || listed.Media[0] != stored {
		t.Errorf("the bot's uploads are %v, want %v", listed, stored)
	}

	id := alice.upload("type=image", "image/png", []byte("a cat")).ID
	alice.exchange(200, "PATCH", "/v1/users/alice", `{"picture":"`+id+`"}`, "Content-Type: application/json")
	path := files + "/" + id
	header, _ := backend.exchange(200, "GET", path, "")
	for status, h := range map[int]string{206: "Range: bytes=1-2", 304: "If-None-Match: " + header.Get("Etag"), 412: `If-Match: "0"`, 416: "Range: bytes=9-"} {
		backend.exchange(status, "GET", path, "", h)
	}
	backend.exchange(201, "POST", path+"/links", "")
	backend.exchange(200, "POST", path+"/renew", "")
	alice.exchange(401, "DELETE", path, "")
	backend.exchange(400, "DELETE", path+"?idOnly=yes", "")
	backend.exchange(204, "DELETE", path, "")
	for _, call := range [][2]string{{"GET", ""}, {"DELETE", ""}, {"POST", "/links"}, {"POST", "/renew"}} {
		backend.exchange(404, call[0], path+call[1], "")
	}

	backend.exchange(204, "OPTIONS", uploads, "")
	backend.exchange(400, "POST", uploads+bot+"&type=image", "", tusVersion, tusLength(1))
	backend.exchange(412, "POST", uploads+bot, "")
	backend.exchange(413, "POST", uploads+bot, "", tusVersion, tusLength(1<<30))
	backend.exchange(415, "POST", uploads+bot, "x", tusVersion, tusLength(1))
	header, _ = backend.exchange(201, "POST", uploads+bot, "", tusVersion, tusLength(600<<10+1))
	path = header.Get("Location")
	backend.exchange(415, "PATCH", path, "x", tusVersion)
	backend.exchange(204, "PATCH", path, large, tusAt(0)...)
	backend.exchange(413, "PATCH", path, "xy", tusAt(600<<10)...)
	backend.exchange(200, "HEAD", path, "", tusVersion)
	backend.exchange(204, "DELETE", path, "", tusVersion)
	for _, method := range []string{"HEAD", "PATCH", "DELETE"} {
		backend.exchange(412, method, path, "")
	}

	backend.exchange(204, "PUT", "/v1/server/users/+15550100/ban", "")
	path = strings.TrimSuffix(path, bot)
	for _, call := range [][2]string{{"POST", files}, {"GET", files}, {"POST", uploads}, {"HEAD", path}, {"PATCH", path}, {"DELETE", path}} {
		for query, status := range map[string]int{"": 400, "?user=a&user=b": 400, bot: 403, "?user=nobody": 404} {
			backend.exchange(status, call[0], call[1]+query, "")
		}
	}
}

// addMediaPools gives the pools files of both users, and uploads. Alice will delete some.
func (f *fuzz) addMediaPools() {
	var ids []string
	for _, token := range []string{f.alice, f.alice, f.bob} {
		c := f.server.mediaClient(token)
		ids = append(ids, c.upload("", "application/octet-stream", []byte("a file")).ID)
		f.pools["upload"] = append(f.pools["upload"], strings.TrimPrefix(c.createUpload(8), "/v1/uploads/"))
	}
	for _, key := range []string{"downloadMedia.id", "deleteMedia.id", "createMediaLink.id", "renewMedia.id", "getMediaExpiry.id", "findMedia.after",
		"serverDownloadMedia.id", "serverDeleteMedia.id", "serverCreateMediaLink.id", "serverRenewMedia.id", "serverFindMedia.after"} {
		f.pools[key] = ids
	}
	// HTTP would trim the white space of a drawn header.
	f.pools["!Range"] = []string{"bytes=0-1", "bytes=-2", "bytes=99-"}
	f.pools["!If-Match"], f.pools["!If-None-Match"], f.pools["!If-Range"] = []string{"*", `"0"`}, []string{`"0"`}, []string{`"0"`}
	f.pools["!Upload-Metadata"] = []string{"type aW1hZ2U=,name YQ==", "other"}
	f.pools["Upload-Length"], f.pools["Upload-Offset"] = []string{"1", "16"}, []string{"0", "1", "2"}
}
