//go:build linux

package media

import (
	"bytes"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// Files follow a cluster as it grows, loses a node, suffers damage and replaces a node.
func TestClusterKeepsMedia(t *testing.T) {
	t.Parallel()
	c := &harness.Cluster{T: t}
	first := c.Add("--shards", "4")
	token := first.People(1, "alice")["alice/1"]
	files := map[string][]byte{}
	upload := func(s *harness.Server, size int) {
		t.Helper()
		data := harness.RandomFile(byte(len(files)), size)
		harness.Eventually(t, "an upload succeeds", func() error {
			var u harness.Uploaded
			err := s.MediaClient(token).Call(t.Context(), "POST", "/v1/media", string(data), &u)
			if err == nil {
				files[u.ID] = data
			}
			return err
		})
	}
	expectAll := func(s *harness.Server) {
		t.Helper()
		client := s.MediaClient(token)
		for id, data := range files {
			harness.Eventually(t, "the file is served", func() error { return client.Download(id, data) })
		}
	}
	for i := range 6 {
		upload(first, 1+i*100_000)
	}

	second, third, gateway := c.Add(), c.Add(), c.Add("--roles", "gateway")
	expectAll(gateway)
	c.AwaitReplicated()
	if len(second.MediaFiles()) != len(files) || len(third.MediaFiles()) != len(files) {
		t.Fatalf("the cluster is fully replicated with %q and %q", second.MediaFiles(), third.MediaFiles())
	}
	if text, err := first.Operator([]string{"status"}); err != nil || !strings.Contains(text, "MEDIA FILES") {
		t.Errorf("ctl status: %v\n%s", err, text)
	}

	// A file that was stored while one node was down survives the loss of another.
	third.Kill()
	upload(gateway, 3<<20)
	first.Kill()
	third.Restart()
	expectAll(third)
	first.Restart()
	c.AwaitReplicated()
	third.AwaitMediaFiles(len(files))
	gateway.AwaitMediaFiles(0)

	// Downloads never show damage, and have it repaired.
	intact := map[string][]byte{}
	for i, path := range second.MediaFiles() {
		data, err := os.ReadFile(path)
		if intact[path] = bytes.Clone(data); err == nil {
			data[len(data)/2] ^= 4
			err = []func() error{
				func() error { return os.WriteFile(path, data, 0o600) },
				func() error { return os.Truncate(path, int64(len(data)/2)) },
				func() error { return os.Remove(path) },
			}[i%3]()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	expectAll(second)
	for path, want := range intact {
		harness.Eventually(t, "the file is repaired", func() error {
			if got, err := os.ReadFile(path); !bytes.Equal(got, want) {
				return errors.Join(errors.New(path), err)
			}
			return nil
		})
	}

	// A node that leaves hands its files over before the cluster removes it.
	fourth := c.Add()
	second.Ctl("node", "remove", "--yes", first.NodeID())
	if left := first.MediaFiles(); len(left) > 0 {
		t.Errorf("the removed node still has %q", left)
	}
	fourth.AwaitMediaFiles(len(files))
	expectAll(fourth)
}
