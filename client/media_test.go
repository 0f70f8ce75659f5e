package client_test

import (
	"bytes"
	"context"
	"errors"
	"image"
	"image/jpeg"
	"io"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/client"
	contentpb "github.com/rookery-im/rookery/proto/rookery/content/v1"
)

func noiseOf(size int) []byte {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	return data
}

func attachmentOf(name string, data []byte) client.Attachment {
	return client.Attachment{Name: name, Data: bytes.NewReader(data), Size: int64(len(data))}
}

func uploaded(t *testing.T, c *client.Client, a client.Attachment) *contentpb.Media {
	t.Helper()
	m, _, err := c.Upload(t.Context(), a)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func wantFile(t *testing.T, c *client.Client, m *contentpb.Media, want []byte) {
	t.Helper()
	if got, err := c.ReadMedia(t.Context(), m, nil); err != nil || !bytes.Equal(got, want) {
		t.Fatalf("got %d bytes and %v, want the %d that were sent", len(got), err, len(want))
	}
}

// cutAfter ends a body with an error, as a lost connection does.
type cutAfter struct {
	io.ReadCloser
	left int
}

func (c *cutAfter) Read(p []byte) (int, error) {
	if c.left == 0 {
		return 0, io.ErrUnexpectedEOF
	}
	n, err := c.ReadCloser.Read(p[:min(len(p), c.left)])
	c.left -= n
	return n, err
}

// through opens another device, whose transfers pass through a function.
func through(t *testing.T, cfg client.Config, f func(r *http.Request, next http.RoundTripper) (*http.Response, error)) *client.Client {
	t.Helper()
	next := &http.Transport{}
	t.Cleanup(next.CloseIdleConnections)
	cfg.Backoff = 10 * time.Millisecond
	cfg.HTTPClient = &http.Client{Transport: roundTripper(func(r *http.Request) (*http.Response, error) {
		if strings.HasPrefix(r.URL.Path, "/v1/media") || strings.HasPrefix(r.URL.Path, "/v1/uploads") {
			return f(r.Clone(r.Context()), next)
		}
		return next.RoundTrip(r)
	})}
	return open(t, cfg)
}

func TestMedia(t *testing.T) {
	t.Parallel()
	n := newNode(t, "--media-size", "1MiB")
	aliceConfig, bobConfig := n.person("alice"), n.person("bob")
	alice, bob := open(t, aliceConfig), open(t, bobConfig)
	ctx := t.Context()

	t.Run("a photo is sent, saved and forwarded", func(t *testing.T) {
		var photo bytes.Buffer
		if err := jpeg.Encode(&photo, image.NewGray(image.Rect(0, 0, 2200, 1210)), nil); err != nil {
			t.Fatal(err)
		}
		dir := t.TempDir()
		path := filepath.Join(dir, "cat.jpg")
		if err := os.WriteFile(path, photo.Bytes(), 0o600); err != nil {
			t.Fatal(err)
		}
		d, err := alice.Attach(ctx, client.With("bob"), client.Attachment{Path: path, Caption: "look"})
		if err == nil {
			_, err = alice.Send(ctx, d)
		}
		if err != nil {
			t.Fatal(err)
		}
		message := next[*client.Message](t, bob)
		content, err := message.Content()
		m := content.GetMedia()
		if err != nil || message.Kind != client.KindImage || m.GetWidth() != 2048 || m.GetHeight() != 1126 || m.GetCaption() != "look" || m.GetThumbnail() == nil {
			t.Fatalf("kind %d, content %v, error %v", message.Kind, content, err)
		}
		saved, err := bob.SaveMedia(ctx, m, dir, nil)
		if err != nil || saved != filepath.Join(dir, "cat (2).jpg") {
			t.Fatalf("saved as %q: %v", saved, err)
		}
		data, _ := os.ReadFile(saved)
		if config, err := jpeg.DecodeConfig(bytes.NewReader(data)); err != nil || config.Width != 2048 {
			t.Errorf("the saved file is %d pixels wide: %v", config.Width, err)
		}
		if err := bob.SaveMediaAs(ctx, m, path, nil); !errors.Is(err, fs.ErrExist) {
			t.Errorf("saving over a file: %v", err)
		}
		if d, err := bob.Forward(ctx, client.With("alice"), message.Kind, message.Payload); err != nil || !bytes.Equal(d.Payload, message.Payload) {
			t.Errorf("forwarding: %v", err)
		}
		if err := alice.DeleteMedia(ctx, m.GetId()); err != nil {
			t.Fatal(err)
		}
		if _, err := bob.Forward(ctx, client.With("alice"), message.Kind, message.Payload); !errors.Is(err, client.ErrNotFound) {
			t.Errorf("forwarding a deleted file: %v", err)
		}
	})

	t.Run("only a document keeps its location", func(t *testing.T) {
		for _, name := range []string{"photo.heic", "keys.mp4", "memo.m4a", "photo.tiff"} {
			for _, kind := range []client.Kind{0, client.KindDocument} {
				m, _, err := alice.Upload(ctx, client.Attachment{Path: "internal/geotag/testdata/" + name, Kind: kind})
				if name == "photo.tiff" && kind == 0 && errors.Is(err, client.ErrMayHoldLocation) {
					continue
				} else if err != nil {
					t.Fatal(err)
				}
				data, err := bob.ReadMedia(ctx, m, nil)
				if kept := bytes.Contains(data, []byte("Berlin")); err != nil || kept != (kind == client.KindDocument) {
					t.Errorf("%s as kind %d: location kept: %t, error %v", name, kind, kept, err)
				}
			}
		}
	})

	t.Run("an image keeps the kind that the program gives", func(t *testing.T) {
		_, kind, err := alice.Upload(ctx, client.Attachment{Path: "internal/picture/testdata/animated.webp", Kind: client.KindVideo})
		if err != nil || kind != client.KindVideo {
			t.Errorf("kind %d: %v", kind, err)
		}
	})

	t.Run("a program's thumbnail loses its location", func(t *testing.T) {
		var file bytes.Buffer
		if err := jpeg.Encode(&file, image.NewGray(image.Rect(0, 0, 200, 8)), nil); err != nil {
			t.Fatal(err)
		}
		clean := file.String()
		for _, tagged := range []string{clean[:2] + "\xff\xe1\x00\x0eExif\x00\x00Berlin" + clean[2:], clean + "Berlin"} {
			m, _, err := alice.Upload(ctx, client.Attachment{Path: "internal/geotag/testdata/keys.mp4", Thumbnail: []byte(tagged)})
			config, _ := jpeg.DecodeConfig(bytes.NewReader(m.GetThumbnail()))
			if err != nil || config.Width != 200 || bytes.Contains(m.GetThumbnail(), []byte("Berlin")) {
				t.Errorf("thumbnail %q: %v", m.GetThumbnail(), err)
			}
		}
	})

	t.Run("sizes around a segment", func(t *testing.T) {
		for _, size := range []int{0, 1, 64<<10 - 1, 64 << 10, 64<<10 + 1, 192 << 10} {
			var done, total int64
			a := attachmentOf("a.bin", noiseOf(size))
			a.Progress = func(d, t int64) { done, total = d, t }
			wantFile(t, bob, uploaded(t, alice, a), noiseOf(size))
			if done != total || total <= int64(size) {
				t.Errorf("%d bytes: progress ended at %d of %d", size, done, total)
			}
		}
	})

	t.Run("the server learns neither bytes nor name", func(t *testing.T) {
		a := attachmentOf("secret.txt", []byte("the secret"))
		first, second := uploaded(t, alice, a), uploaded(t, alice, a)
		if bytes.Equal(first.GetKey(), second.GetKey()) {
			t.Error("two uploads have one key")
		}
		link, _, err := bob.MediaLink(ctx, first.GetId())
		if err != nil {
			t.Fatal(err)
		}
		defer http.DefaultClient.CloseIdleConnections()
		resp, err := http.Get(link)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		stored, _ := io.ReadAll(resp.Body)
		if len(stored) != 26 || strings.Contains(string(stored)+resp.Header.Get("Content-Disposition"), "secret") {
			t.Errorf("the link serves %q with %v", stored, resp.Header)
		}
	})

	t.Run("a plain file needs only its id", func(t *testing.T) {
		for _, size := range []int{100, 200 << 10} {
			a := attachmentOf("a.bin", noiseOf(size))
			a.Plain = true
			id := uploaded(t, alice, a).GetId()
			if got, err := bob.DownloadMedia(ctx, id, int64(size), nil); err != nil || !bytes.Equal(got, noiseOf(size)) {
				t.Errorf("got %d of %d bytes: %v", len(got), size, err)
			}
			if _, err := bob.DownloadMedia(ctx, id, 99, nil); !errors.Is(err, client.ErrPayloadTooLarge) {
				t.Errorf("above the limit: %v", err)
			}
		}
		if _, err := bob.DownloadMedia(ctx, "../devices", 99, nil); !errors.Is(err, client.ErrInvalidArgument) {
			t.Errorf("a path as the id: %v", err)
		}
	})

	t.Run("a file that does not match is not handed over", func(t *testing.T) {
		good := uploaded(t, alice, attachmentOf("a.bin", noiseOf(100_000)))
		for name, change := range map[string]func(*contentpb.Media){
			"hash": func(m *contentpb.Media) { m.Sha256 = strings.Repeat("0", 64) },
			"key":  func(m *contentpb.Media) { m.Key[0]++ },
			"size": func(m *contentpb.Media) { m.Size = 64 << 10 },
		} {
			m, dir := proto.CloneOf(good), t.TempDir()
			change(m)
			_, err := bob.SaveMedia(ctx, m, dir, nil)
			if left, _ := os.ReadDir(dir); !errors.Is(err, client.ErrMediaDamaged) || len(left) != 0 {
				t.Errorf("another %s: %v, and %d files are left", name, err, len(left))
			}
		}
	})

	t.Run("a file at the limit is too large once encrypted", func(t *testing.T) {
		_, _, err := alice.Upload(ctx, attachmentOf("a.m4a", noiseOf(1<<20)))
		if !errors.Is(err, client.ErrPayloadTooLarge) || !strings.Contains(err.Error(), "1048832 once it is encrypted") {
			t.Error(err)
		}
		uploaded(t, alice, attachmentOf("a.m4a", noiseOf(1<<20-256)))
	})

	t.Run("transfers resume where they were cut", func(t *testing.T) {
		var last string // the last offset or range that was asked for
		c := through(t, aliceConfig, func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
			if r.Method == http.MethodPatch {
				last, r.Body = r.Header.Get("Upload-Offset"), &cutAfter{r.Body, 100_000}
			}
			resp, err := next.RoundTrip(r)
			if r.Method == http.MethodGet && err == nil {
				last, resp.Body = r.Header.Get("Range"), &cutAfter{resp.Body, 100_000}
			}
			return resp, err
		})
		m := uploaded(t, c, attachmentOf("a.bin", noiseOf(950_000)))
		if last == "0" || last == "" {
			t.Errorf("the last request began at %q", last)
		}
		if wantFile(t, c, m, noiseOf(950_000)); last != "bytes=900000-" {
			t.Errorf("the last request was for %q", last)
		}
	})

	t.Run("a changed file is not encrypted again under the same key", func(t *testing.T) {
		data, sent := noiseOf(1000), 0
		c := through(t, aliceConfig, func(r *http.Request, _ http.RoundTripper) (*http.Response, error) {
			body, _ := io.ReadAll(r.Body)
			sent += len(body)
			data[0]++
			return nil, io.ErrUnexpectedEOF
		})
		if _, _, err := c.Upload(ctx, attachmentOf("a.bin", data)); err == nil || !strings.Contains(err.Error(), "file changed") || sent != 1016 {
			t.Errorf("%d bytes were sent: %v", sent, err)
		}
	})

	t.Run("a cancelled upload is deleted", func(t *testing.T) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		deleted := false
		c := through(t, aliceConfig, func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
			resp, err := next.RoundTrip(r)
			deleted = r.Method == http.MethodDelete && err == nil && resp.StatusCode == http.StatusNoContent
			return resp, err
		})
		a := attachmentOf("a.bin", noiseOf(1<<20))
		a.Progress = func(int64, int64) { cancel() }
		if _, _, err := c.Upload(ctx, a); !errors.Is(err, context.Canceled) || !deleted {
			t.Errorf("error %v; deleted: %v", err, deleted)
		}
	})
}
