//go:build linux

package media

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"mime"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

func TestMediaUploadAndDownload(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "4")
	tokens := s.People(1, "alice", "bob")
	alice, bob := s.MediaClient(tokens["alice/1"]), s.MediaClient(tokens["bob/1"])
	photo := harness.RandomFile(1, 200_000)
	up := alice.Upload("type=image&name="+url.QueryEscape("cafe\u0301.jpg"), "image/jpeg", photo)
	path, sum := "/v1/media/"+up.ID, fmt.Sprintf("%x", sha256.Sum256(photo))
	if up.SHA256 != sum || up.Size != "200000" || up.Name != "café.jpg" {
		t.Errorf("got %+v", up)
	}

	header, got := bob.Exchange(200, "GET", path, "")
	_, named, _ := mime.ParseMediaType(header.Get("Content-Disposition"))
	if !bytes.Equal(got, photo) || header.Get("Content-Type") != "image/jpeg" || named["filename"] != "café.jpg" || !strings.Contains(header.Get("Cache-Control"), "immutable") {
		t.Errorf("got %d bytes with %v", len(got), header)
	}
	bob.Exchange(304, "GET", path, "", "If-None-Match: \"other\"\n"+header.Get("Etag")) // on two lines
	bob.Exchange(304, "GET", path, "", "If-None-Match: "+header.Get("Etag"))
	if _, part := bob.Exchange(206, "GET", path, "", "Range: bytes=65530-131080"); !bytes.Equal(part, photo[65530:131081]) {
		t.Error("the range has wrong bytes")
	}
	if header, _ := bob.Exchange(200, "HEAD", path, ""); header.Get("Content-Length") != "200000" {
		t.Errorf("HEAD gives %v", header)
	}
	bob.Refused(416, "200000 bytes", "GET", path, "", "Range: bytes=200000-")
	s.MediaClient("").Exchange(401, "GET", path, "")

	// A link is the same for everyone, needs no token, and opens no other id.
	var link, other struct{ URL string }
	alice.Decode(201, "POST", path+"/links", "", &link)
	if bob.Decode(201, "POST", path+"/links", "", &other); other != link {
		alice.Decode(201, "POST", path+"/links", "", &link) // the period has just ended
	}
	signed := strings.TrimPrefix(link.URL, "http://"+s.Address)
	if header, got = s.MediaClient("").Exchange(200, "GET", signed, ""); other != link || !bytes.Equal(got, photo) || !strings.HasPrefix(header.Get("Cache-Control"), "public") {
		t.Errorf("%s and %s give %d bytes with %v", link.URL, other.URL, len(got), header)
	}

	// The same bytes, sent at once, are stored once and look like any other upload.
	copies := make([]harness.Uploaded, 4)
	var uploads sync.WaitGroup
	for i := range copies {
		uploads.Go(func() { copies[i] = bob.Upload("type=image", "image/jpeg", photo) })
	}
	uploads.Wait()
	s.AwaitMediaFiles(1)
	bob.Refused(403, "signature", "GET", strings.Replace(signed, up.ID, copies[0].ID, 1), "")
	bob.Refused(403, "signature", "GET", strings.Replace(signed, "expires=", "expires=1", 1), "")
	for _, query := range []string{"sha256=" + strings.ToUpper(sum), "name=" + url.QueryEscape("café.jpg")} {
		var page struct{ Media []harness.Uploaded }
		if alice.Decode(200, "GET", "/v1/media?"+query, "", &page); len(page.Media) != 1 || page.Media[0] != up {
			t.Errorf("%s finds %+v, want only %+v", query, page.Media, up)
		}
	}

	s.Kill()
	s.Restart()
	bob.Refused(403, "only the uploader", "DELETE", path, "")
	alice.Exchange(204, "DELETE", path, "")
	bob.Refused(404, "no such media", "GET", path, "")
	for _, u := range copies {
		bob.Expect(u.ID, photo)
		bob.Exchange(204, "DELETE", "/v1/media/"+u.ID, "")
	}
	s.AwaitMediaFiles(0)

	// A file that a browser would execute is served as a download of unknown type.
	for _, kind := range []string{"text/html", "image/svg+xml", "text/javascript", "video/x+xml"} {
		u := alice.Upload("type=image&name="+url.QueryEscape(`../a"; b=<c>`+"\u202egpj.html"), kind, []byte("<script>1</script>"))
		header, _ := bob.Exchange(200, "GET", "/v1/media/"+u.ID, "")
		how, named, err := mime.ParseMediaType(header.Get("Content-Disposition"))
		if err != nil || how != "attachment" || len(named) != 1 || named["filename"] != `.._a"; b=<c>_gpj.html` || header.Get("Content-Type") != "application/octet-stream" ||
			header.Get("X-Content-Type-Options") != "nosniff" || !strings.Contains(header.Get("Content-Security-Policy"), "sandbox") {
			t.Errorf("%s is served with %v", kind, header)
		}
	}
}

func TestMediaRefusalsLeaveNothing(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "4", "--media-size", "100KiB", "--media-document-size", "300KiB", "--media-quota", "500KiB")
	token := s.People(1, "alice")["alice/1"]
	alice := s.MediaClient(token)
	large := string(harness.RandomFile(1, 100<<10+1))

	alice.Refused(400, "empty", "POST", "/v1/media?type=image", "")
	alice.Refused(400, "type: must be", "POST", "/v1/media?type=photo", "x")
	alice.Refused(400, "control", "POST", "/v1/media?name=a%0d%0ab", "x")
	alice.Refused(413, "at most 102400 bytes", "POST", "/v1/media?type=image", large)
	alice.Refused(413, "at most 307200 bytes", "POST", "/v1/media", string(harness.RandomFile(1, 8<<20)))
	for detail, fields := range map[string][]string{
		`no field "file"`: {"upload", "x"}, "given twice": {"file", "x", "file", "y"}, "type: must be": {"file", "x", "type", "photo"}, "empty": {"file", ""},
	} {
		contentType, body := harness.MultipartForm(fields...)
		alice.Refused(400, detail, "POST", "/v1/media", body, contentType)
	}
	contentType, body := harness.MultipartForm("file", large, "type", "image")
	alice.Refused(413, "at most 102400 bytes", "POST", "/v1/media", body, contentType)
	contentType, body = harness.MultipartForm("type", "image", "file", large)
	alice.Refused(413, "at most 102400 bytes", "POST", "/v1/media", body, contentType)
	alice.Refused(400, "ends inside", "POST", "/v1/media", body[:1000], contentType)

	for rest, want := range map[string]string{
		"Content-Length: 10000000000\r\n\r\n":                                       "at most 102400 bytes",
		"Content-Length: 10\r\n\r\nshort":                                           "ended after 5 of the 10 bytes",
		"Transfer-Encoding: chunked\r\n\r\n5\r\nshort\r\n":                          "cut short after 5 bytes",
		fmt.Sprintf("Transfer-Encoding: chunked\r\n\r\n%x\r\n", len(large)) + large: "at most 102400 bytes",
	} {
		if got := halfRequest(s, "POST /v1/media?type=image HTTP/1.1\r\nHost: rookery\r\nAuthorization: Bearer "+token+"\r\n"+rest); !strings.Contains(got, want) {
			t.Errorf("%.40q is answered with %q, want %q", rest, got, want)
		}
	}
	s.AwaitMediaFiles(0)

	var u harness.Uploaded
	contentType, body = harness.MultipartForm("widget", "1", "file", large)
	if alice.Decode(201, "POST", "/v1/media", body, &u, contentType); u.Name != "notes.pdf" || u.Type != "document" {
		t.Errorf("got %+v", u)
	}
	alice.Expect(u.ID, []byte(large))
	if hour := time.Now().UTC(); hour.Hour() < 23 || hour.Minute() < 59 { // the quota starts again at midnight
		alice.Upload("", "application/pdf", harness.RandomFile(2, 300<<10))
		alice.Refused(429, "midnight", "POST", "/v1/media", large)
	}

	s.Stop()
	s.Extra = []string{"--media-reserve", "1000000GiB", "--media-quota", "1GiB"}
	s.Restart()
	alice.Refused(503, "no disk space", "POST", "/v1/media", "x")
	alice.Expect(u.ID, []byte(large))
	alice.Exchange(200, "POST", "/v1/messages", `{"id":"`+harness.NewID()+`","to":{"user":"alice"},"payload":"aGk="}`)
}

// halfRequest sends text as a raw HTTP request, half-closes the TCP connection, and returns the body of the response.
func halfRequest(s *harness.Server, text string) string {
	s.T.Helper()
	conn, err := net.Dial("tcp", s.Address)
	if err != nil {
		s.T.Fatal(err)
	}
	defer conn.Close()
	_, err = io.WriteString(conn, text)
	if !strings.Contains(text, "10000000000") { // the server must refuse the 10 GB request without waiting for its body
		err = errors.Join(err, conn.(*net.TCPConn).CloseWrite())
	}
	if err = errors.Join(err, conn.SetDeadline(time.Now().Add(10*time.Second))); err != nil {
		s.T.Fatal(err)
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		s.T.Fatal(err)
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body)
	return string(body)
}

// A media id expires after its time-to-live, unless it is the picture of a user or a group.
func TestMediaExpires(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "4", "--time-to-live", "3s")
	alice := s.MediaClient(s.People(1, "alice")["alice/1"])
	picture := alice.Upload("type=image", "image/png", []byte("picture"))
	alice.Exchange(200, "PATCH", "/v1/users/alice", `{"picture":"`+picture.ID+`"}`)
	icon := alice.Upload("type=image", "image/png", []byte("icon"))
	var group struct{ Group string }
	alice.Decode(201, "POST", "/v1/groups", `{"icon":"`+icon.ID+`"}`, &group)

	// The loop runs twice, so that the expiry sweep has time to check whether the picture and the icon are still in use.
	for range 2 {
		plain := alice.Upload("type=image", "image/png", []byte("plain"))
		var renewed harness.Uploaded
		if alice.Decode(200, "POST", "/v1/media/"+plain.ID+"/renew", "", &renewed); renewed.ExpiresAt.Before(plain.ExpiresAt) {
			t.Errorf("renewing moved the expiry from %v to %v", plain.ExpiresAt, renewed.ExpiresAt)
		}
		var asked harness.Uploaded
		if alice.Decode(200, "GET", "/v1/media/"+plain.ID+"/expiry", "", &asked); !asked.ExpiresAt.Equal(renewed.ExpiresAt) {
			t.Errorf("the expiry is %v after a renewal until %v", asked.ExpiresAt, renewed.ExpiresAt)
		}
		s.AwaitMediaFiles(2)
		alice.Refused(404, "expired", "GET", "/v1/media/"+plain.ID, "")
		alice.Refused(404, "expired", "GET", "/v1/media/"+plain.ID+"/expiry", "")
		alice.Refused(400, "picture: there is no such media", "PATCH", "/v1/users/alice", `{"picture":"`+plain.ID+`"}`)
		alice.Expect(picture.ID, []byte("picture"))
		alice.Expect(icon.ID, []byte("icon"))
	}
	alice.Exchange(200, "PATCH", "/v1/users/alice", `{"picture":"https://example.org/alice.png"}`)
	alice.Exchange(204, "DELETE", "/v1/groups/"+group.Group, "")
	s.AwaitMediaFiles(0)
}
