//go:build linux

package media

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// beginPatch starts a PATCH that declares a Content-Length, sends only a part of the body, and leaves the connection
// open.
func beginPatch(s *harness.Server, token, path string, offset, promised int, part []byte) net.Conn {
	s.T.Helper()
	conn, err := net.Dial("tcp", s.Address)
	if err != nil {
		s.T.Fatal(err)
	}
	s.T.Cleanup(func() { conn.Close() })
	if _, err := fmt.Fprintf(conn, "PATCH %s HTTP/1.1\r\nHost: rookery\r\nAuthorization: Bearer %s\r\n%s\r\nContent-Length: %d\r\n\r\n%s",
		path, token, strings.Join(harness.TusAt(offset), "\r\n"), promised, part); err != nil {
		s.T.Fatal(err)
	}
	return conn
}

// awaitUploadSize waits until the node has written this much of an upload, and returns its file.
func awaitUploadSize(s *harness.Server, path string, size int) (file string) {
	s.T.Helper()
	harness.Eventually(s.T, "the node has the bytes", func() error {
		for _, file = range s.MediaFiles() {
			if info, err := os.Stat(file); err == nil && filepath.Base(file) == filepath.Base(path) && info.Size() == int64(size) {
				return nil
			}
		}
		return os.ErrNotExist
	})
	return file
}

func TestResumableUpload(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "4")
	tokens := s.People(1, "alice", "bob")
	alice, bob := s.MediaClient(tokens["alice/1"]), s.MediaClient(tokens["bob/1"])
	data, metadata := harness.RandomFile(1, 300_000), harness.TusMetadata("type", "image", "filename", "café.png", "filetype", "image/png")
	path := alice.CreateUpload(len(data), metadata)
	if id := alice.AppendAt(path, 0, data[:1000]); id != "" {
		t.Errorf("an unfinished upload has the id %s", id)
	}
	alice.Refused(409, "is at 1000", "PATCH", path, "x", harness.TusAt(999)...)
	alice.Refused(413, "beyond the 300000 bytes", "PATCH", path, string(data), harness.TusAt(1000)...)
	bob.Exchange(404, "HEAD", path, "", harness.TusVersion)
	bob.Refused(404, "no such upload", "PATCH", path, "x", harness.TusAt(1000)...)
	bob.Refused(404, "no such upload", "DELETE", path, "", harness.TusVersion)

	// The node keeps the bytes that a hung request has sent. Once a newer request takes over, the hung request can add
	// nothing.
	hung := beginPatch(s, tokens["alice/1"], path, 1000, 10_000, data[1000:5000])
	awaitUploadSize(s, path, 5000)
	alice.AppendAt(path, 5000, data[5000:6000])
	_, _ = hung.Write(make([]byte, 6000))
	_ = hung.SetDeadline(time.Now().Add(10 * time.Second))
	if status, _ := io.ReadAll(io.LimitReader(hung, 12)); string(status) != "HTTP/1.1 409" {
		t.Errorf("the displaced request gets %q", status)
	}

	// A crash keeps the reported offset.
	beginPatch(s, tokens["alice/1"], path, 6000, 10_000, make([]byte, 500))
	awaitUploadSize(s, path, 6500)
	s.Kill()
	s.Restart()
	header := alice.ExpectOffset(path, 6000)
	if expires, err := http.ParseTime(header.Get("Upload-Expires")); err != nil || time.Until(expires).Round(time.Hour) != 24*time.Hour ||
		header.Get("Upload-Length") != "300000" || "Upload-Metadata: "+header.Get("Upload-Metadata") != metadata {
		t.Errorf("HEAD gives %v", header)
	}

	// The client does not wait for the last response.
	last := beginPatch(s, tokens["alice/1"], path, 6000, len(data)-6000, data[6000:])
	last.Close()
	var page struct{ Media []harness.Uploaded }
	harness.Eventually(t, "the file is stored", func() error {
		if alice.Decode(200, "GET", "/v1/media", "", &page); len(page.Media) == 0 {
			return os.ErrNotExist
		}
		return nil
	})
	id := alice.ExpectOffset(path, len(data)).Get("Rookery-Media-Id")
	if u := page.Media[0]; u.ID != id || u.Name != "café.png" || u.Type != "image" || u.ContentType != "image/png" {
		t.Errorf("HEAD names %s, and the list has %+v", id, u)
	}
	s.Kill()
	s.Restart()
	if again := alice.AppendAt(path, len(data), nil); again != id {
		t.Errorf("after a restart the id is %q, want %s", again, id)
	}
	alice.Exchange(204, "POST", path, "", harness.TusVersion, "X-HTTP-Method-Override: DELETE")
	alice.Exchange(404, "HEAD", path, "", harness.TusVersion)
	bob.Expect(id, data)
	s.AwaitMediaFiles(1)

	// Damage to the collected bytes never becomes a media file.
	path = alice.CreateUpload(4)
	alice.AppendAt(path, 0, []byte("ab"))
	if err := os.WriteFile(awaitUploadSize(s, path, 2), []byte("aB"), 0o600); err != nil {
		t.Fatal(err)
	}
	alice.Refused(404, "damaged", "PATCH", path, "cd", harness.TusAt(2)...)
	s.AwaitMediaFiles(1)
}

// Tus clients are often given an endpoint that ends with a slash, and forms put their file first.
func TestUploadsAsClientsAreConfigured(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "1")
	alice := s.MediaClient(s.People(1, "alice")["alice/1"])
	data := harness.RandomFile(1, 200_000) // more than a JSON body may have
	for endpoint, c := range map[string]harness.MediaClient{"/v1/uploads/": alice, "/v1/server/uploads/?user=alice": s.MediaClient(s.APIKey())} {
		c.Exchange(204, "OPTIONS", endpoint, "")
		header, _ := c.Exchange(201, "POST", endpoint, string(data[:100_000]), harness.TusVersion, harness.TusBody, harness.TusLength(len(data)))
		if c.AppendAt(header.Get("Location"), 100_000, data[100_000:]) == "" {
			t.Errorf("an upload to %s gets no media id", endpoint)
		}
	}

	contentType, body := harness.MultipartForm("file", string(data), "type", "image", "name", "cat.png")
	if _, answer := alice.Exchange(201, "POST", "/v1/media", body, contentType); !strings.Contains(string(answer), `"type":"image","name":"cat.png"`) {
		t.Errorf("a form with its file first gives %s", answer)
	}
}

func TestResumableUploadLimits(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "4", "--media-size", "100KiB", "--media-quota", "500KiB", "--rate-requests", "100000/100000")
	tokens := s.People(1, "alice", "bob")
	alice, bob := s.MediaClient(tokens["alice/1"]), s.MediaClient(tokens["bob/1"])
	for detail, headers := range map[string][]string{
		"Upload-Length: is required": {"Upload-Defer-Length: 1"}, "a number of bytes": {harness.TusLength(-1)}, "empty": {harness.TusLength(0)},
		"base64": {harness.TusLength(1), "Upload-Metadata: name a.txt"}, "different keys": {harness.TusLength(1), harness.TusMetadata("name", "a", "name", "b")},
		"type: must be": {harness.TusLength(1), harness.TusMetadata("type", "photo")}, "control": {harness.TusLength(1), harness.TusMetadata("name", "a\r\nb")},
	} {
		alice.Refused(400, detail, "POST", "/v1/uploads", "", append(headers, harness.TusVersion)...)
	}
	alice.Refused(413, "at most 102400 bytes", "POST", "/v1/uploads", "", harness.TusVersion, harness.TusLength(100<<10+1), harness.TusMetadata("type", "image/png"))
	alice.Refused(413, "beyond the 1 bytes", "POST", "/v1/uploads", "xy", harness.TusVersion, harness.TusLength(1), harness.TusBody)
	s.AwaitMediaFiles(0)

	for range 64 {
		bob.CreateUpload(2)
	}
	bob.Refused(429, "64 unfinished uploads", "POST", "/v1/uploads", "", harness.TusVersion, harness.TusLength(2))

	data := harness.RandomFile(1, 300<<10)
	path := alice.CreateUpload(len(data))
	alice.Refused(429, "unfinished uploads", "POST", "/v1/uploads", "", harness.TusVersion, harness.TusLength(len(data)))
	if hour := time.Now().UTC(); hour.Hour() < 23 || hour.Minute() < 59 { // the quota starts again at midnight
		// Storing fails, and a later request tries again.
		alice.Upload("", "application/pdf", data)
		alice.Refused(429, "midnight", "PATCH", path, string(data), harness.TusAt(0)...)
		alice.Exchange(429, "HEAD", path, "", harness.TusVersion)
	} else {
		alice.AppendAt(path, 0, data)
	}
	s.Stop()
	s.Extra = []string{"--media-quota", "1GiB"}
	s.Restart()
	alice.Expect(alice.ExpectOffset(path, len(data)).Get("Rookery-Media-Id"), data)
	bob.Refused(429, "64 unfinished uploads", "POST", "/v1/uploads", "", harness.TusVersion, harness.TusLength(2))

	path = alice.CreateUpload(2)
	s.Stop()
	s.Extra = []string{"--media-reserve", "1000000GiB", "--media-quota", "1GiB"}
	s.Restart()
	alice.Refused(503, "no disk space", "POST", "/v1/uploads", "", harness.TusVersion, harness.TusLength(2))
	alice.Refused(503, "no disk space", "PATCH", path, "x", harness.TusAt(0)...)
	alice.ExpectOffset(path, 0)
}

func TestResumableUploadExpires(t *testing.T) {
	t.Parallel()
	s := harness.StartServer(t, "--shards", "4", "--time-to-live", "2s")
	alice := s.MediaClient(s.People(1, "alice")["alice/1"])
	header, _ := alice.Exchange(201, "POST", "/v1/uploads", "x", harness.TusVersion, harness.TusLength(2), harness.TusBody)
	if header.Get("Upload-Offset") != "1" {
		t.Errorf("got %v", header)
	}
	s.AwaitMediaFiles(0)
	alice.Refused(404, "expired", "PATCH", header.Get("Location"), "y", harness.TusAt(1)...)
}

// tusScript uploads a file, or resumes one, with npm's tus-js-client. It aborts once the server has
// accepted stopAt bytes. It prints the upload's path, the bytes accepted and the media id.
const tusScript = `
const [file, token, option, url, stopAt] = process.argv.slice(1)
let accepted = 0
const report = (id) => console.log(new URL(upload.url).pathname, accepted, id)
const upload = new (require('tus-js-client').Upload)(require('fs').createReadStream(file), {
  [option]: url, chunkSize: 1 << 20, uploadDataDuringCreation: true,
  headers: {Authorization: 'Bearer ' + token}, metadata: {type: 'video', name: 'clip.mp4'},
  onChunkComplete: (size, offset) => { accepted += size; if (offset >= stopAt) { upload.abort(); report('none') } },
  onSuccess: ({lastResponse}) => report(lastResponse.getHeader('Rookery-Media-Id')),
  onError: (error) => { throw error },
})
upload.start()`

// An independent client resumes through other nodes, after the upload's own node has crashed.
func TestResumableUploadInCluster(t *testing.T) {
	t.Parallel()
	c := &harness.Cluster{T: t}
	first := c.Add("--shards", "4")
	token := first.People(1, "alice")["alice/1"]
	keeper, other := c.Add("--roles", "gateway"), c.Add("--roles", "gateway")
	data, file := harness.RandomFile(1, 5<<20+123), filepath.Join(t.TempDir(), "clip.mp4")
	if err := os.WriteFile(file, data, 0o600); err != nil {
		t.Fatal(err)
	}
	run := func(option, url string, stopAt int) (path string, accepted int, id string) {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "node", "-e", tusScript, file, token, option, url, strconv.Itoa(stopAt))
		cmd.Dir = harness.NodeProject(t, "e2e/agents")
		out, err := cmd.CombinedOutput()
		if _, scanErr := fmt.Sscan(string(out), &path, &accepted, &id); err != nil || scanErr != nil {
			t.Fatalf("tus-js-client: %v\n%s", err, out)
		}
		return path, accepted, id
	}
	path, offset, _ := run("endpoint", "http://"+keeper.Address+"/v1/uploads", 2<<20)
	keeper.Kill()
	other.MediaClient(token).Refused(503, "is not responding", "PATCH", path, "x", harness.TusAt(offset)...)
	keeper.Restart()
	for _, s := range []*harness.Server{first, other} {
		harness.Eventually(t, "the node forwards", func() error {
			response, err := s.MediaClient(token).Request(t.Context(), "HEAD", path, "", harness.TusVersion)
			if err == nil && (response.Body.Close() != nil || response.Header.Get("Upload-Offset") != strconv.Itoa(offset)) {
				err = fmt.Errorf("%s %v, want offset %d", response.Status, response.Header, offset)
			}
			return err
		})
	}
	other.MediaClient(token).Refused(409, "but the upload is at", "PATCH", path, string(data[:100_000]), harness.TusAt(0)...)

	// A request hangs at one node, and the client continues at another.
	beginPatch(first, token, path, offset, 1<<20, data[offset:][:100_000])
	offset += 100_000
	awaitUploadSize(keeper, path, offset)
	resumed, accepted, id := run("uploadUrl", "http://"+other.Address+path, 2*len(data))
	if resumed != path || accepted != len(data)-offset {
		t.Errorf("the client sent %d bytes to %s, want %d to %s", accepted, resumed, len(data)-offset, path)
	}
	first.MediaClient(token).Expect(id, data)
}
