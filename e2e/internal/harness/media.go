//go:build linux

package harness

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"mime/multipart"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// MultipartForm encodes pairs of field names and values, in order. The field named "file" is encoded as a file upload.
func MultipartForm(fields ...string) (contentType, body string) {
	var b strings.Builder
	w := multipart.NewWriter(&b)
	for i := 0; i < len(fields); i += 2 {
		if fields[i] != "file" {
			_ = w.WriteField(fields[i], fields[i+1])
			continue
		}
		part, _ := w.CreateFormFile("file", `C:\Users\alice\notes.pdf`)
		_, _ = io.WriteString(part, fields[i+1])
	}
	_ = w.Close()
	return "Content-Type: " + w.FormDataContentType(), b.String()
}

// Say sends to a user or a group, and returns the message's id. Each string in more is an extra JSON field.
func (c MediaClient) Say(to, kind, payload string, more ...string) string {
	c.T.Helper()
	id, sort := NewID(), "user"
	if strings.HasPrefix(to, "g_") {
		sort = "group"
	}
	fields := fmt.Sprintf(`"id":%q,"to":{%q:%q},"kind":%q,"payload":%s`, id, sort, to, kind, JSON([]byte(payload)))
	c.Exchange(200, "POST", "/v1/messages", "{"+strings.Join(append(more, fields), ",")+"}")
	return id
}

// GroupWith creates a group with one other member, and returns its id.
func (c MediaClient) GroupWith(member string) string {
	c.T.Helper()
	var created struct{ Group string }
	c.Decode(201, "POST", "/v1/groups", fmt.Sprintf(`{"name":"Team","members":[%q]}`, member), &created)
	return created.Group
}

// MediaClient makes one device's media calls at one node.
type MediaClient struct {
	T *testing.T
	*REST
}

// MediaClient returns the media client of the device that has the token.
func (s *Server) MediaClient(token string) MediaClient {
	c := NewREST(s.Address, token)
	s.T.Cleanup(c.HTTP.CloseIdleConnections)
	return MediaClient{s.T, c}
}

// Uploaded is the response to an upload.
type Uploaded struct {
	ID, SHA256, Size, Type, Name, ContentType string
	ExpiresAt                                 time.Time
}

// Exchange makes a request that must get the status, and returns the whole response.
func (c MediaClient) Exchange(status int, method, path, body string, headers ...string) (http.Header, []byte) {
	c.T.Helper()
	response, err := c.Request(c.T.Context(), method, path, body, headers...)
	if err != nil {
		c.T.Fatal(err)
	}
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != status {
		c.T.Fatalf("%s %s: %s %.300q, %v; want %d", method, path, response.Status, data, err, status)
	}
	return response.Header, data
}

// Decode calls Exchange, and decodes the JSON body of the response.
func (c MediaClient) Decode(status int, method, path, body string, into any, headers ...string) {
	c.T.Helper()
	_, data := c.Exchange(status, method, path, body, headers...)
	if err := json.Unmarshal(data, into); err != nil {
		c.T.Fatal(err)
	}
}

// Refused makes a request that must fail with the given status. The Detail of the returned Problem must contain detail.
func (c MediaClient) Refused(status int, detail, method, path, body string, headers ...string) {
	c.T.Helper()
	var p Problem
	if c.Decode(status, method, path, body, &p, headers...); !strings.Contains(p.Detail, detail) {
		c.T.Errorf("%s %s: %q does not say %q", method, path, p.Detail, detail)
	}
}

// Upload stores a file in one request.
func (c MediaClient) Upload(query, contentType string, data []byte) (u Uploaded) {
	c.T.Helper()
	c.Decode(http.StatusCreated, "POST", "/v1/media?"+query, string(data), &u, "Content-Type: "+contentType)
	return u
}

// Download fetches the file with the media id, and returns an error unless its content equals want.
func (c MediaClient) Download(id string, want []byte) error {
	response, err := c.Request(c.T.Context(), "GET", "/v1/media/"+id, "")
	if err != nil {
		return err
	}
	defer response.Body.Close()
	got, err := io.ReadAll(response.Body)
	if response.StatusCode == http.StatusOK && !bytes.HasPrefix(want, got) {
		c.T.Errorf("%s gave wrong bytes", id)
	}
	if err != nil || !bytes.Equal(got, want) {
		return fmt.Errorf("download %s: %s, %d bytes %.200q: %w", id, response.Status, len(got), got, errors.Join(err, io.ErrUnexpectedEOF))
	}
	return nil
}

// Expect downloads the file with the media id, and fails the test unless its content equals want.
func (c MediaClient) Expect(id string, want []byte) {
	c.T.Helper()
	if err := c.Download(id, want); err != nil {
		c.T.Fatal(err)
	}
}

// RandomFile returns bytes that depend only on the seed.
func RandomFile(seed byte, size int) []byte {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(data)
	return data
}

// MediaFiles lists the files in a node's media folder, including unfinished uploads. It omits the server's marker and
// lease files, whose paths contain "/.rookery-".
func (s *Server) MediaFiles() (paths []string) {
	_ = filepath.WalkDir(filepath.Join(s.Args[slices.Index(s.Args, "--data")+1], "media"), func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && !strings.Contains(path, "/.rookery-") {
			paths = append(paths, path)
		}
		return nil
	})
	return paths
}

// AwaitMediaFiles waits until the node's media folder has this many files.
func (s *Server) AwaitMediaFiles(want int) {
	s.T.Helper()
	Eventually(s.T, fmt.Sprintf("the node has %d media files", want), func() error {
		if paths := s.MediaFiles(); len(paths) != want {
			return fmt.Errorf("it has %q", paths)
		}
		return nil
	})
}

// Export returns the entries of an export by name.
func (c MediaClient) Export(path string) map[string]string {
	c.T.Helper()
	_, body := c.Exchange(200, "GET", path, "")
	archive, err := zip.NewReader(bytes.NewReader(body), int64(len(body)))
	if err != nil {
		c.T.Fatal(err)
	}
	entries := map[string]string{}
	for _, f := range archive.File {
		data, err := fs.ReadFile(archive, f.Name)
		if entries[f.Name] = string(data); err != nil {
			c.T.Fatal(err)
		}
	}
	return entries
}

// UploadText stores the text as an image, and returns the media id.
func (c MediaClient) UploadText(text string) string {
	c.T.Helper()
	return c.Upload("type=image", "image/png", []byte(text)).ID
}
