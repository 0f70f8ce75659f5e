package files

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/reread"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

func open(t *testing.T, path string, free int64) *Dir {
	t.Helper()
	d, err := Open(Config{Path: path, Reserve: 10 << 20, Free: func(string) (int64, error) { return free, nil }})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func spool(t *testing.T, d *Dir, data []byte) (*Spool, *storepb.MediaFile) {
	t.Helper()
	s, err := d.NewSpool()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	if err := errors.Join(s.Fill(iotest.HalfReader(bytes.NewReader(data)))); err != nil {
		t.Fatal(err)
	}
	return s, s.Describe()
}

func random(size int) []byte {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(data)
	return data
}

func source(data []byte, failures *int) Source {
	return Source{
		Open: func(offset int64) (io.ReadCloser, error) {
			return io.NopCloser(bytes.NewReader(data[min(int(offset), len(data)):])), nil
		},
		Failed: func(error) { *failures++ },
	}
}

func flipped(data []byte, at int) []byte {
	data = bytes.Clone(data)
	data[at] ^= 1
	return data
}

func TestReaderReturnsWhatWasSpooled(t *testing.T) {
	d := open(t, t.TempDir(), 1<<40)
	for _, size := range []int{1, BlockSize - 1, BlockSize, BlockSize + 1} {
		data := random(size)
		_, file := spool(t, d, data)
		if sum := sha256.Sum256(data); !bytes.Equal(sum[:], file.GetSha256()) {
			t.Errorf("%d bytes: wrong hash", size)
		}
		if err := iotest.TestReader(NewReader(file, source(data, new(int))), data); err != nil {
			t.Errorf("%d bytes: %.200v", size, err)
		}
	}
}

// Two damaged copies make a whole file, unless they have lost the same block.
func TestReaderTakesEachBlockFromAnIntactCopy(t *testing.T) {
	data := random(3*BlockSize + 5)
	_, file := spool(t, open(t, t.TempDir(), 1<<40), data)
	failures := 0
	got, err := io.ReadAll(NewReader(file, source(flipped(data, BlockSize), &failures), source(data[:2*BlockSize+9], &failures)))
	if err != nil || !bytes.Equal(got, data) || failures != 2 {
		t.Errorf("got %d bytes after %d failures, and %v", len(got), failures, err)
	}
	got, err = io.ReadAll(NewReader(file, source(flipped(data, BlockSize), &failures), source(flipped(data, BlockSize+1), &failures)))
	if !errors.Is(err, ErrNoCopy) || !errors.Is(err, ErrDamaged) || !bytes.Equal(got, data[:BlockSize]) {
		t.Errorf("got %d bytes and %v, want only the first block", len(got), err)
	}
}

func TestRestartKeepsOnlyStoredFiles(t *testing.T) {
	path := filepath.Join(t.TempDir(), "me[d]ia")
	d := open(t, path, 1<<40)
	s, file := spool(t, d, random(100))
	name := ident.NewFileName(file.GetSha256())
	again, _ := spool(t, d, random(100))
	if err := errors.Join(s.Store(name), again.Store(name), os.WriteFile(filepath.Join(path, ".DS_Store"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	unfinished, _ := spool(t, d, random(7))
	for _, d := range []*Dir{d, open(t, path, 1<<40)} {
		if count, size := d.Usage(); count != 1 || size != 100 {
			t.Errorf("%d files have %d bytes, want one of 100", count, size)
		}
	}
	if _, err := os.Stat(unfinished.path()); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the unfinished file is left: %v", err)
	}
}

// A read that returns after it was given up must not write to the caller's buffer.
func TestAbandonedReadLeavesTheBuffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := File{mount: reread.NewMount(reread.Poll(t.Context(), func() error { return nil }))}
		buffer := []byte("mine")
		_, err := f.read(buffer, func(p []byte) (int, error) {
			time.Sleep(time.Hour)
			return copy(p, "late"), nil
		})
		if time.Sleep(2 * time.Hour); !errors.Is(err, reread.ErrSilent) || string(buffer) != "mine" {
			t.Errorf("got %q and %v", buffer, err)
		}
	})
}

// Spools must not each be promised the same free space.
func TestSpoolsLeaveTheReserve(t *testing.T) {
	d := open(t, t.TempDir(), 10<<20+spaceStep)
	first, _ := spool(t, d, nil)
	second, _ := spool(t, d, nil)
	if _, err := first.Write([]byte("x")); err != nil {
		t.Fatal(err)
	}
	if _, err := second.Write([]byte("x")); !errors.Is(err, ErrNoSpace) {
		t.Fatalf("got %v", err)
	}
	first.Close()
	if _, err := second.Write([]byte("x")); err != nil {
		t.Fatal(err)
	}
}
