//go:build linux

package openapi

import (
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/openapitest"
)

// media walks the calls for media and uploads.
func (w *walk) media(t *testing.T) {
	s := startWalkServer(t, "--shards", "4", "--media-size", "1KiB")
	tokens := s.People(1, "alice", "bob")
	client := func(token string) harness.MediaClient {
		c := s.MediaClient(token)
		c.HTTP = w.Client()
		return c
	}
	alice, bob, anyone := client(tokens["alice/1"]), client(tokens["bob/1"]), client("")

	path := "/v1/media/" + alice.Upload("type=image&name=cat.png", "image/png", []byte("a cat")).ID
	contentType, body := harness.MultipartForm("type", "audio", "file", "a song")
	alice.Exchange(201, "POST", "/v1/media", body, contentType)
	alice.Exchange(400, "POST", "/v1/media", "")
	alice.Exchange(413, "POST", "/v1/media?type=image", strings.Repeat("x", 1025))
	alice.Exchange(200, "GET", "/v1/media?limit=1", "")
	alice.Exchange(400, "GET", "/v1/media?sha256=x", "")
	header, _ := bob.Exchange(200, "GET", path, "")
	for status, h := range map[int]string{206: "Range: bytes=1-2", 304: "If-None-Match: " + header.Get("Etag"), 412: `If-Match: "0"`, 416: "Range: bytes=9-"} {
		bob.Exchange(status, "GET", path, "", h)
	}
	var link struct{ URL string }
	bob.Decode(201, "POST", path+"/links", "", &link)
	anyone.Exchange(200, "GET", strings.TrimPrefix(link.URL, "http://"+s.Address), "")
	anyone.Exchange(403, "GET", path+"?signature=x", "")
	bob.Exchange(200, "POST", path+"/renew", "")
	bob.Exchange(200, "GET", path+"/expiry", "")
	bob.Exchange(403, "DELETE", path, "")
	alice.Exchange(204, "DELETE", path, "")
	for _, call := range [][2]string{{"GET", ""}, {"DELETE", ""}, {"POST", "/links"}, {"POST", "/renew"}, {"GET", "/expiry"}} {
		alice.Exchange(404, call[0], path+call[1], "")
	}

	anyone.Exchange(204, "OPTIONS", "/v1/uploads", "")
	alice.Exchange(400, "POST", "/v1/uploads", "", harness.TusVersion)
	alice.Exchange(412, "POST", "/v1/uploads", "")
	alice.Exchange(413, "POST", "/v1/uploads", "", harness.TusVersion, harness.TusLength(1<<30))
	alice.Exchange(415, "POST", "/v1/uploads", "x", harness.TusVersion, harness.TusLength(1))
	path = alice.CreateUpload(2, harness.TusMetadata("name", "a.txt"))
	alice.Exchange(400, "PATCH", path, "x", harness.TusVersion, harness.TusBody)
	alice.Exchange(413, "PATCH", path, "xyz", harness.TusAt(0)...)
	alice.Exchange(415, "PATCH", path, "x", harness.TusVersion)
	alice.AppendAt(path, 0, []byte("xy"))
	alice.ExpectOffset(path, 2)
	alice.Exchange(400, "DELETE", path+"?offset=1", "", harness.TusVersion)
	alice.Exchange(400, "DELETE", "/v1/media/"+harness.AbsentMedia(1)[0]+"?idOnly=true", "")
	alice.Exchange(204, "DELETE", path, "", harness.TusVersion)
	for _, method := range []string{"HEAD", "PATCH", "DELETE"} {
		alice.Exchange(404, method, path, "", harness.TusAt(0)...)
		alice.Exchange(412, method, path, "", "Tus-Resumable: 0.2.2")
	}
	serverMedia(t, client(s.APIKey()), alice)
}

func isServerMediaCall(c *openapitest.Call) bool {
	return strings.HasPrefix(c.Path, "/v1/server/media") || strings.HasPrefix(c.Path, "/v1/server/uploads")
}

// serverMedia walks the same calls with an API key. The files are larger than any other body may be.
func serverMedia(t *testing.T, backend, alice harness.MediaClient) {
	const files, uploads, bot = "/v1/server/media", "/v1/server/uploads", "?user=%2B15550100"
	large := strings.Repeat("x", 600<<10)
	backend.Exchange(201, "PUT", "/v1/server/users/+15550100", "")
	var stored struct{ ID string }
	backend.Decode(201, "POST", files+bot, large, &stored)
	alice.Exchange(200, "GET", "/v1/media/"+stored.ID, "")
	backend.Exchange(413, "POST", files+bot+"&type=image", large[:1025])
	var listed struct{ Media []struct{ ID string } }
	if backend.Decode(200, "GET", files+bot, "", &listed); len(listed.Media) != 1 || listed.Media[0] != stored {
		t.Errorf("the bot's uploads are %v, want %v", listed, stored)
	}

	id := alice.Upload("type=image", "image/png", []byte("a cat")).ID
	alice.Exchange(200, "PATCH", "/v1/users/alice", `{"picture":"`+id+`"}`, "Content-Type: application/json")
	path := files + "/" + id
	header, _ := backend.Exchange(200, "GET", path, "")
	for status, h := range map[int]string{206: "Range: bytes=1-2", 304: "If-None-Match: " + header.Get("Etag"), 412: `If-Match: "0"`, 416: "Range: bytes=9-"} {
		backend.Exchange(status, "GET", path, "", h)
	}
	backend.Exchange(201, "POST", path+"/links", "")
	backend.Exchange(200, "POST", path+"/renew", "")
	alice.Exchange(401, "DELETE", path, "")
	backend.Exchange(400, "DELETE", path+"?idOnly=yes", "")
	backend.Exchange(204, "DELETE", path, "")
	for _, call := range [][2]string{{"GET", ""}, {"DELETE", ""}, {"POST", "/links"}, {"POST", "/renew"}} {
		backend.Exchange(404, call[0], path+call[1], "")
	}

	backend.Exchange(204, "OPTIONS", uploads, "")
	backend.Exchange(400, "POST", uploads+bot+"&type=image", "", harness.TusVersion, harness.TusLength(1))
	backend.Exchange(412, "POST", uploads+bot, "")
	backend.Exchange(413, "POST", uploads+bot, "", harness.TusVersion, harness.TusLength(1<<30))
	backend.Exchange(415, "POST", uploads+bot, "x", harness.TusVersion, harness.TusLength(1))
	header, _ = backend.Exchange(201, "POST", uploads+bot, "", harness.TusVersion, harness.TusLength(600<<10+1))
	path = header.Get("Location")
	backend.Exchange(415, "PATCH", path, "x", harness.TusVersion)
	backend.Exchange(204, "PATCH", path, large, harness.TusAt(0)...)
	backend.Exchange(413, "PATCH", path, "xy", harness.TusAt(600<<10)...)
	backend.Exchange(200, "HEAD", path, "", harness.TusVersion)
	backend.Exchange(204, "DELETE", path, "", harness.TusVersion)
	for _, method := range []string{"HEAD", "PATCH", "DELETE"} {
		backend.Exchange(412, method, path, "")
	}

	backend.Exchange(204, "PUT", "/v1/server/users/+15550100/ban", "")
	path = strings.TrimSuffix(path, bot)
	for _, call := range [][2]string{{"POST", files}, {"GET", files}, {"POST", uploads}, {"HEAD", path}, {"PATCH", path}, {"DELETE", path}} {
		for query, status := range map[string]int{"": 400, "?user=a&user=b": 400, bot: 403, "?user=nobody": 404} {
			backend.Exchange(status, call[0], call[1]+query, "")
		}
	}
}

// addMediaPools gives the pools files of both users, and uploads. Alice will delete some.
func (f *fuzz) addMediaPools() {
	var ids []string
	for _, token := range []string{f.alice, f.alice, f.bob} {
		c := f.server.MediaClient(token)
		ids = append(ids, c.Upload("", "application/octet-stream", []byte("a file")).ID)
		f.pools["upload"] = append(f.pools["upload"], strings.TrimPrefix(c.CreateUpload(8), "/v1/uploads/"))
	}
	for _, key := range []string{"downloadMedia.id", "deleteMedia.id", "createMediaLink.id", "renewMedia.id", "getMediaExpiry.id", "findMedia.after",
		"serverDownloadMedia.id", "serverDeleteMedia.id", "serverCreateMediaLink.id", "serverRenewMedia.id", "serverFindMedia.after"} {
		f.pools[key] = ids
	}
	// These headers get fixed values, because HTTP would trim the white space of a randomly generated value.
	f.pools["!Range"] = []string{"bytes=0-1", "bytes=-2", "bytes=99-"}
	f.pools["!If-Match"], f.pools["!If-None-Match"], f.pools["!If-Range"] = []string{"*", `"0"`}, []string{`"0"`}, []string{`"0"`}
	f.pools["!Upload-Metadata"] = []string{"type aW1hZ2U=,name YQ==", "other"}
	f.pools["Upload-Length"], f.pools["Upload-Offset"] = []string{"1", "16"}, []string{"0", "1", "2"}
}
