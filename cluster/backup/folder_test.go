package backup

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// What other tools take for a stream or a remote place must not become a local directory.
func TestParseLocation(t *testing.T) {
	t.Setenv("HOME", "/home/me")
	for _, text := range []string{
		"", "-", "'-'", "/dev/stdout", "--json", "s3:/x", "s3:x", "s3//box", "S3://box", "s3://", "gs://box", "https://host/x", "file:///x", "file:/x",
		"~nobody/x", "$HOME/x", "me@host1:2026", "nas:backups", "nas1:backups", "10.0.0.1:/backups",
	} {
		if dir, err := ParseLocation(text); err == nil {
			t.Errorf("%q is accepted as %q", text, dir)
		}
	}
	for text, want := range map[string]string{
		"s3://box/x": "", "~/x": filepath.FromSlash("/home/me/x"), "./-": "./-", "2026-12-28T03:00:00+01:00": "2026-12-28T03:00:00+01:00", "/b/a:b": "/b/a:b", "s3": "s3",
	} {
		if dir, err := ParseLocation(text); err != nil || dir != want {
			t.Errorf("%q gives %q, %v", text, dir, err)
		}
	}
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

// A destination that is deleted or unmounted halfway must not end as a backup without its first parts.
func TestVanishedDestinationFails(t *testing.T) {
	dir, whole := filepath.Join(t.TempDir(), "b"), sample(t)
	vanish := readerFunc(func([]byte) (int, error) { must(t, os.RemoveAll(dir)); return 0, io.EOF })
	stream := io.MultiReader(bytes.NewReader(whole[:len(whole)-9]), vanish, bytes.NewReader(whole[len(whole)-9:]))
	_, err := Save(t.Context(), Directory(dir), "", func() (io.ReadCloser, error) { return io.NopCloser(stream), nil }, io.Discard)
	if left, _ := os.ReadDir(dir); err == nil || !strings.Contains(err.Error(), "disappeared") || len(left) > 0 {
		t.Errorf("got %v, and left %v", err, left)
	}
}

// Neither a destination nor a node that hangs keeps a command waiting for ever.
func TestStallsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, err := onDisk(t.Context(), "mount", func() (any, error) { <-t.Context().Done(); return nil, nil })
		if err == nil || !strings.Contains(err.Error(), "mount has not responded") {
			t.Errorf("got %v", err)
		}

		r, w := io.Pipe()
		beat, last := startHeartbeat(w), time.Now()
		defer beat.stop()
		go func() { _ = writeJSON(beat, kindHeader, Header{Shards: 1}) }()
		_, err = Read(readerFunc(func(p []byte) (int, error) {
			n, err := r.Read(p)
			if time.Since(last) > heartbeatEvery {
				t.Errorf("the stream was silent for %v", time.Since(last))
			}
			last = time.Now()
			return n, err
		}), Discard{}, io.Discard)
		if err == nil || !strings.Contains(err.Error(), "check its disk") {
			t.Errorf("got %v", err)
		}
	})
}
