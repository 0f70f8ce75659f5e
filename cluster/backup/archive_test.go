package backup

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/internal/domain/ident"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// sample is a stream of two parts.
func sample(t *testing.T) []byte {
	var b bytes.Buffer
	must(t, errors.Join(writeJSON(&b, kindHeader, Header{Shards: 1}), writeRecord(&b, kindShard, nil)))
	for b.Len() <= partBytes {
		must(t, writeRecord(&b, kindData, bytes.Repeat([]byte("private "), chunkBytes/8)))
	}
	must(t, errors.Join(writeRecord(&b, kindFile, []byte(ident.NewFileName(nil))), writeRecord(&b, kindEnd, nil)))
	return b.Bytes()
}

func save(t *testing.T, dir, key string, stream []byte) error {
	_, err := Save(t.Context(), Directory(dir), key, func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(stream)), nil }, io.Discard)
	return err
}

func expectRefusal(t *testing.T, dir, key, want string) {
	t.Helper()
	stream, err := Open(t.Context(), Directory(dir), key)
	if err == nil {
		_, err = Read(stream, Discard{}, io.Discard)
	}
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

// A stream that is cut short or changed on its way leaves nothing that looks like a backup.
func TestBrokenStreamIsNotSaved(t *testing.T) {
	whole, flipped := sample(t), sample(t)
	flipped[partBytes] ^= 1
	for i, stream := range [][]byte{nil, whole[:len(whole)-9], whole[:len(whole)-1], flipped} {
		dir := t.TempDir()
		err := save(t, dir, "", stream)
		if left, _ := os.ReadDir(dir); err == nil || len(left) > 0 {
			t.Errorf("case %d: %v, and left %v", i, err, left)
		}
		expectRefusal(t, dir, "", "interrupted")
	}
}

// Each kind of damage is named, even if the manifest was changed to match it.
func TestDamageIsRefused(t *testing.T) {
	const key = "sixteen characters"
	for _, c := range []struct {
		saved, given, want string
		damage             func(a *archive, last []byte) error
	}{
		{"", "", ".part has a wrong checksum", func(a *archive, last []byte) error { return a.folder.Put(a.ctx, a.partName(1), last[1:]) }},
		{"", "", "is missing", func(a *archive, _ []byte) error { return a.folder.Remove(a.ctx, a.partName(1)) }},
		{"", "", "too few parts", func(a *archive, _ []byte) error { a.Parts = a.Parts[:1]; return nil }},
		{"", "", "newer version", func(a *archive, _ []byte) error { a.Format++; return nil }},
		{"", "", "valid format or id", func(a *archive, _ []byte) error { a.ID = "../" + a.ID; return nil }},
		{"", key, "not encrypted", func(*archive, []byte) error { return nil }},
		{key, "", "pass its key", func(*archive, []byte) error { return nil }},
		{key, key, "was altered", func(a *archive, last []byte) error {
			a.Parts[0] = a.Parts[1]
			return a.folder.Put(a.ctx, a.partName(0), last)
		}},
	} {
		dir := t.TempDir()
		must(t, save(t, dir, c.saved, sample(t)))
		a := &archive{ctx: t.Context(), folder: Directory(dir)}
		text, err := a.get(manifestName, maxManifest)
		must(t, errors.Join(err, json.Unmarshal(text, &a.manifest)))
		last, err := a.get(a.partName(1), partBytes)
		must(t, errors.Join(err, c.damage(a, last)))
		if readable := bytes.Contains(last, []byte("private")); readable != (c.saved == "") {
			t.Errorf("with the key %q, readable is %v", c.saved, readable)
		}
		text, err = json.Marshal(a.manifest)
		must(t, errors.Join(err, a.folder.Put(a.ctx, manifestName, text)))
		expectRefusal(t, dir, c.given, c.want)
	}
}
