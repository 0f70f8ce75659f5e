//go:build e2e

package e2e

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// mediaClient makes one device's media calls at one node.
type mediaClient struct {
	t *testing.T
	*rest
}

func (s *server) mediaClient(token string) mediaClient {
	c := newRest(s.address, token)
	s.t.Cleanup(c.http.CloseIdleConnections)
	return mediaClient{s.t, c}
}

// uploaded is the response to an upload.
type uploaded struct {
	ID, SHA256, Size, Type, Name, ContentType string
	ExpiresAt                                 time.Time
}

// exchange makes a request that must get the status, and returns the whole response.
func (c mediaClient) exchange(status int, method, path, body string, headers ...string) (http.Header, []byte) {
	c.t.Helper()
	response, err := c.request(c.t.Context(), method, path, body, headers...)
	if err != nil {
		c.t.Fatal(err)
	}
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != status {
		c.t.Fatalf("%s %s: %s %.300q, %v; want %d", method, path, response.Status, data, err, status)
	}
	return response.Header, data
}

func (c mediaClient) decode(status int, method, path, body string, into any, headers ...string) {
	c.t.Helper()
	_, data := c.exchange(status, method, path, body, headers...)
	if err := json.Unmarshal(data, into); err != nil {
		c.t.Fatal(err)
	}
}

// refused makes a request whose problem must have the status, and a detail with the text.
func (c mediaClient) refused(status int, detail, method, path, body string, headers ...string) {
	c.t.Helper()
	var p problem
	if c.decode(status, method, path, body, &p, headers...); !strings.Contains(p.Detail, detail) {
		c.t.Errorf("%s %s: %q does not say %q", method, path, p.Detail, detail)
	}
}

func (c mediaClient) upload(query, contentType string, data []byte) (u uploaded) {
	c.t.Helper()
	c.decode(http.StatusCreated, "POST", "/v1/media?"+query, string(data), &u, "Content-Type: "+contentType)
	return u
}

// download returns an error unless the id gives exactly these bytes.
func (c mediaClient) download(id string, want []byte) error {
	response, err := c.request(c.t.Context(), "GET", "/v1/media/"+id, "")
	if err != nil {
		return err
	}
	defer response.Body.Close()
	got, err := io.ReadAll(response.Body)
	if response.StatusCode == http.StatusOK && !bytes.HasPrefix(want, got) {
		c.t.Errorf("%s gave wrong bytes", id)
	}
	if err != nil || !bytes.Equal(got, want) {
		return fmt.Errorf("download %s: %s, %d bytes %.200q: %w", id, response.Status, len(got), got, errors.Join(err, io.ErrUnexpectedEOF))
	}
	return nil
}

func (c mediaClient) expect(id string, want []byte) {
	c.t.Helper()
	if err := c.download(id, want); err != nil {
		c.t.Fatal(err)
	}
}

func randomFile(seed byte, size int) []byte {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(data)
	return data
}

// mediaFiles lists the files in a node's media folder, unfinished ones included, but no marker or lease.
func (s *server) mediaFiles() (paths []string) {
	_ = filepath.WalkDir(filepath.Join(s.args[slices.Index(s.args, "--data")+1], "media"), func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && !strings.Contains(path, "/.rookery-") {
			paths = append(paths, path)
		}
		return nil
	})
	return paths
}

func (s *server) awaitMediaFiles(want int) {
	s.t.Helper()
	eventually(s.t, fmt.Sprintf("the node has %d media files", want), func() error {
		if paths := s.mediaFiles(); len(paths) != want {
			return fmt.Errorf("it has %q", paths)
		}
		return nil
	})
}
