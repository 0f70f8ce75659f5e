package plaintext

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"encoding/pem"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

func compressed[W io.WriteCloser](t *testing.T, writer func(io.Writer) W, text string) string {
	t.Helper()
	var b bytes.Buffer
	w := writer(&b)
	if _, err := io.WriteString(w, text); errors.Join(err, w.Close()) != nil {
		t.Fatal(err)
	}
	return b.String()
}

func TestBody(t *testing.T) {
	const want = `{"é😀`
	zipped := compressed(t, gzip.NewWriter, BOM+want)
	for _, c := range []struct {
		name, data, encoding string
		err                  error
	}{
		{"a byte order mark", BOM + want, "", nil},
		{"UTF-16LE", "\xff\xfe{\x00\"\x00\xe9\x00\x3d\xd8\x00\xde", "", nil},
		{"UTF-16BE", "\xfe\xff\x00{\x00\"\x00\xe9\xd8\x3d\xde\x00", "", nil},
		{"UTF-16 without a mark", "{\x00\"\x00\xe9\x00\x3d\xd8\x00\xde", "", ErrBinaryBody},
		{"UTF-32", "\xff\xfe\x00\x00{\x00\x00\x00", "", ErrBinaryBody},
		{"gzip", zipped, "gzip", nil},
		{"unlabelled", zipped, "", ErrBinaryBody},
		{"labelled, but plain", want, "gzip", ErrCompressed},
		{"labelled as another", zipped, "deflate", ErrCompressed},
		{"deflate", compressed(t, zlib.NewWriter, want), "Deflate", nil},
		{"mislabelled", want, "UTF-8", nil},
		{"cut short", zipped[:len(zipped)-1], "gzip", ErrCompressed},
		{"too long", compressed(t, gzip.NewWriter, strings.Repeat(" ", 65)), "gzip", ErrLong},
		{"Brotli", "\x0b\x01\x80", "br", ErrEncoding},
	} {
		if got, err := Body([]byte(c.data), c.encoding, 64); !errors.Is(err, c.err) || err == nil && string(got) != want {
			t.Errorf("%s: %q, %v", c.name, got, err)
		}
	}
}

// A secret must not silently become another one because its encoding was not recognized.
func TestFileWithZeroBytesIsRefused(t *testing.T) {
	path := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(path, []byte("k\x00e\x00y\x00"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := ReadFile(path, 64); !errors.Is(err, ErrBinary) || !strings.Contains(err.Error(), path) {
		t.Errorf("%q, %v", got, err)
	}
}

// No certificate of a chain is lost, however its files were saved and joined.
func TestReadPEM(t *testing.T) {
	one := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: make([]byte, 100)}))
	read := func(text string) ([]byte, error) {
		path := filepath.Join(t.TempDir(), "chain.pem")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return ReadPEM(path)
	}
	for name, text := range map[string]string{
		"a mark on each":     BOM + one + BOM + one,
		"no final newline":   strings.TrimSpace(one) + strings.TrimSpace(one),
		"CRLF":               strings.ReplaceAll(one+one, "\n", "\r\n"),
		"indented":           "  " + strings.ReplaceAll(one+one, "\n", "\n  "),
		"from a JSON string": strings.ReplaceAll(one+one, "\n", `\n`),
		"on one line":        strings.ReplaceAll(one+one, "\n", " "),
	} {
		rest, err := read(text)
		for range 2 {
			var block *pem.Block
			if block, rest = pem.Decode(rest); block == nil || len(block.Bytes) != 100 {
				t.Errorf("%s: a block is lost: %v", name, err)
			}
		}
	}
	for text, want := range map[string]string{"\x30\x82\x01": "is not PEM", "\x30\x82\x01\x00": "convert DER", one[:60]: "incomplete"} {
		if _, err := read(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestKeyWithPassphrase(t *testing.T) {
	for _, key := range []*pem.Block{
		{Type: "ENCRYPTED PRIVATE KEY", Bytes: []byte{1}},
		{Type: "RSA PRIVATE KEY", Headers: map[string]string{"Proc-Type": "4,ENCRYPTED"}, Bytes: []byte{1}},
	} {
		path := filepath.Join(t.TempDir(), "key.pem")
		if err := os.WriteFile(path, pem.EncodeToMemory(key), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := KeyPair(path, path); err == nil || !strings.Contains(err.Error(), "passphrase") {
			t.Errorf("%s: %v", key.Type, err)
		}
	}
}

func TestBase64(t *testing.T) {
	for _, text := range []string{"+/8=", "+/8", "-_8=", "-_\r\n8\n"} {
		if got, err := Base64(text); err != nil || string(got) != "\xfb\xff" {
			t.Errorf("%q: %x, %v", text, got, err)
		}
	}
}

// A file that is too large is refused by its size, without the time and the memory to read it.
func TestLargeFileIsNotRead(t *testing.T) {
	const most = 64 << 20
	path := filepath.Join(t.TempDir(), "large")
	if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Truncate(path, most+1)); err != nil {
		t.Fatal(err)
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := ReadFile(path, most)
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; err == nil || allocated > most/2 {
		t.Errorf("got %v after allocating %d bytes", err, allocated)
	}
}
