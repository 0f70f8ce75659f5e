package store

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// A directory's name is never a pattern: its memtable logs are synced and marked.
func TestUnusualPaths(t *testing.T) {
	for _, name := range []string{"d[4]", "d[3", `a\b`, "a*b?", "100%s #1 é", "slash/"} {
		dir := fastDir(t) + "/" + name
		s := open(t, small(dir))
		s.Put(key("k"), make([]byte, 400))
		frozen(t, s)
		if logs, err := logPaths(dir); len(logs) != 1 {
			t.Errorf("%s: logs %v, %v", name, logs, err)
		}
		_, _, marked := identify(dir)
		if m, err := readMarks(dir); marked && len(m.Files) != 2 {
			t.Errorf("%s: marks %+v, %v; want the manifest and the log", name, m, err)
		}
	}
}

// Badger reports the system's errors as text. None of them is damage.
func TestRefusalIsNoDamage(t *testing.T) {
	const dir = "/permission denied"
	for _, errno := range []syscall.Errno{syscall.EACCES, syscall.EPERM, syscall.EROFS, syscall.ENOSPC, syscall.EMFILE, syscall.ENFILE, syscall.ENOMEM} {
		err := classifyOpen(dir, errors.New("while opening memtables err: open "+dir+"/00001.mem: "+errno.Error()))
		if errors.Is(err, ErrDamaged) || !errors.Is(err, errno) {
			t.Errorf("%v: %v", errno, err)
		}
	}
	if err := classifyOpen(dir, errors.New(dir+": Encryption key mismatch")); !errors.Is(err, ErrDamaged) {
		t.Errorf("%v, want ErrDamaged", err)
	}

	s := open(t, small(fastDir(t)))
	if _, err := Open(small(s.cfg.Dir)); err == nil || errors.Is(err, ErrDamaged) {
		t.Errorf("a store that is in use: %v", err)
	}
}

// A checkpoint that finds no free descriptor can be repeated.
func TestNoDescriptorLeavesTheStoreUsable(t *testing.T) {
	s := open(t, small(fastDir(t)))
	s.Put(key("k"), []byte("v"))
	s.sync = func(path string) error {
		return fmt.Errorf("sync: %w", &os.PathError{Op: "open", Path: filepath.Base(path), Err: syscall.EMFILE})
	}
	f, _ := s.Freeze()
	err := f.Write(t.Context())
	if s.Thaw(f, err); err == nil || errors.Is(err, ErrBroken) {
		t.Fatalf("%v, want an error that is not permanent", err)
	}
	s.sync = syncFile
	if n := frozen(t, s); n != 1 {
		t.Errorf("the next checkpoint wrote %d rows", n)
	}
}
