//go:build e2e

package e2e

import (
	"bytes"
	"errors"
	"os"
	"strings"
	"testing"
)

// Files follow a cluster as it grows, loses a node, suffers damage and replaces a node.
func TestClusterKeepsMedia(t *testing.T) {
	t.Parallel()
	c := &cluster{t: t}
	first := c.add("--shards", "4")
	token := first.people(1, "alice")["alice/1"]
	files := map[string][]byte{}
	upload := func(s *server, size int) {
		t.Helper()
		data := randomFile(byte(len(files)), size)
		eventually(t, "an upload succeeds", func() error {
			var u uploaded
			err := s.mediaClient(token).call(t.Context(), "POST", "/v1/media", string(data), &u)
			if err == nil {
				files[u.ID] = data
			}
			return err
		})
	}
	expectAll := func(s *server) {
		t.Helper()
		client := s.mediaClient(token)
		for id, data := range files {
			eventually(t, "the file is served", func() error { return client.download(id, data) })
		}
	}
	for i := range 6 {
		upload(first, 1+i*100_000)
	}

	second, third, gateway := c.add(), c.add(), c.add("--roles", "gateway")
	expectAll(gateway)
	c.awaitReplicated()
	if len(second.mediaFiles()) != len(files) || len(third.mediaFiles()) != len(files) {
		t.Fatalf("the cluster is fully replicated with %q and %q", second.mediaFiles(), third.mediaFiles())
	}
	if text, err := first.operator([]string{"status"}); err != nil || !strings.Contains(text, "MEDIA FILES") {
		t.Errorf("ctl status: %v\n%s", err, text)
	}

	// A file that was stored while one node was down survives the loss of another.
	third.kill()
	upload(gateway, 3<<20)
	first.kill()
	third.restart()
	expectAll(third)
	first.restart()
	c.awaitReplicated()
	third.awaitMediaFiles(len(files))
	gateway.awaitMediaFiles(0)

	// Downloads never show damage, and have it repaired.
	intact := map[string][]byte{}
	for i, path := range second.mediaFiles() {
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
		eventually(t, "the file is repaired", func() error {
			if got, err := os.ReadFile(path); !bytes.Equal(got, want) {
				return errors.Join(errors.New(path), err)
			}
			return nil
		})
	}

	// A node that leaves hands its files over before the cluster removes it.
	fourth := c.add()
	second.ctl("node", "remove", "--yes", first.nodeID())
	if left := first.mediaFiles(); len(left) > 0 {
		t.Errorf("the removed node still has %q", left)
	}
	fourth.awaitMediaFiles(len(files))
	expectAll(fourth)
}
