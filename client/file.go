package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"sync"

	"github.com/rookery-im/rookery/client/internal/journal"
	"github.com/rookery-im/rookery/internal/atomicfile"
)

// FileStore is a Store in one file, for one client at a time.
//
// The file is a journal: Apply appends changes, and when most of the file is out of
// date it is replaced by a compacted one. An empty file with the suffix .lock lies
// beside it. The file holds the device's token, so only its owner may read it (on
// Windows it inherits the folder's permissions); protect backups likewise. A copy is
// not a usable backup of a device: two copies displace each other, and an old copy
// resends old messages. A hard link becomes such a copy at the next compaction.
type FileStore struct {
	// immutable
	path string
	lock *os.File

	mu     sync.Mutex
	file   *os.File // locked too, against its other names; nil after a failed compaction
	mark   func(descriptor uintptr) (unmark func())
	unmark func() // set while file is marked
	closed bool
	table  map[string][]byte
	live   int64 // bytes of the table's keys and values
	size   int64 // of the file
	synced int64 // how much of it is known to be on disk
	broken error // a failed write; the file's content is unknown
}

const (
	compactAbove = 256 << 10 // bytes; a smaller file is left alone
	compactTimes = 4         // compact when the file is this many times the live data
)

// Windows locks single bytes, and keeps other programs from reading them. So the lock of the
// store's file lies beyond any data.
const (
	nameLockByte = 0
	fileLockByte = 1 << 62
)

// OpenFileStore opens the file, or creates it with mode 0600. It returns
// ErrStoreLocked if another process or client has it open, and ErrStoreDamaged if it
// is damaged other than by a crash during a write.
func OpenFileStore(path string) (*FileStore, error) {
	s, err := openFileStore(path)
	if err != nil {
		return nil, fmt.Errorf("client: open store %s: %w", path, err)
	}
	return s, nil
}

func openFileStore(path string) (_ *FileStore, err error) {
	if path, err = realPath(path); err != nil {
		return nil, err
	}
	s := &FileStore{path: path, table: map[string][]byte{}}
	if s.lock, err = lockFile(path+".lock", os.O_CREATE, nameLockByte); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, s.closeFile(), unlockFile(s.lock, nameLockByte))
		}
	}()
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		if err := atomicfile.Write(path, journal.Begin(nil)); err != nil {
			return nil, err
		}
	}
	if err := s.openFile(); err != nil {
		return nil, err
	}
	if err := s.recover(); err != nil {
		return nil, err
	}
	return s, nil
}

// realPath returns an absolute path without symbolic links, to a file that need not exist. All
// names of a store then share one lock, and a change of the working directory does not move it.
func realPath(path string) (string, error) {
	const maxLinks = 40
	path, err := absolute(path)
	if err != nil {
		return "", err
	}
	for range maxLinks {
		dir, name := filepath.Split(path)
		if dir, err = filepath.EvalSymlinks(dir); err != nil {
			return "", err
		}
		path = filepath.Join(dir, name)
		target, err := os.Readlink(path)
		if err != nil { // it is no link
			return path, nil
		}
		if path = target; !filepath.IsAbs(target) {
			path = dir + string(filepath.Separator) + target
		}
	}
	return "", &fs.PathError{Op: "open", Path: path, Err: errors.New("too many symbolic links")}
}

// absolute is filepath.Abs, except that it keeps "..", which Unix resolves after a link before it.
func absolute(path string) (string, error) {
	if runtime.GOOS == "windows" {
		return filepath.Abs(path)
	}
	if filepath.IsAbs(path) {
		return path, nil
	}
	dir, err := os.Getwd()
	return dir + "/" + path, err
}

// LockDescriptor returns the descriptor that locks the store's name until Close. A process that
// forks without exec must close it in the child, which would otherwise keep the lock.
func (s *FileStore) LockDescriptor() uintptr { return s.lock.Fd() }

// MarkFile calls mark with the descriptor that locks the store's file, now and after each compaction.
// The store calls unmark before it closes that descriptor. A forked child must close the marked
// descriptor, as it must close LockDescriptor.
func (s *FileStore) MarkFile(mark func(descriptor uintptr) (unmark func())) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mark = mark
	if s.file != nil {
		s.unmark = mark(s.file.Fd())
	}
}

func (s *FileStore) openFile() (err error) {
	s.file, err = lockFile(s.path, 0, fileLockByte) // Windows cannot truncate with O_APPEND
	if err == nil && s.mark != nil {
		s.unmark = s.mark(s.file.Fd())
	}
	return err
}

func (s *FileStore) closeFile() error {
	if s.file == nil {
		return nil
	}
	if s.unmark != nil {
		s.unmark()
	}
	f := s.file
	s.file, s.unmark = nil, nil
	return unlockFile(f, fileLockByte)
}

// recover reads the journal and cuts off a torn end.
func (s *FileStore) recover() error {
	data, err := io.ReadAll(s.file) // on SMB, the lock refuses any other descriptor
	if err != nil {
		return err
	}
	end, err := journal.Read(data, func(key string, value []byte) { s.put(key, value) })
	if err != nil {
		return fmt.Errorf("%w: %w", ErrStoreDamaged, err)
	}
	if err := s.file.Truncate(end); err != nil {
		return err
	}
	// The data just read may be only in the page cache. Sync it before relying on
	// it.
	s.size, s.synced = end, end
	return s.file.Sync()
}

func (s *FileStore) put(key string, value []byte) {
	if old, ok := s.table[key]; ok {
		s.live -= int64(len(key) + len(old))
	}
	if value == nil {
		delete(s.table, key)
		return
	}
	s.table[key] = append([]byte{}, value...)
	s.live += int64(len(key) + len(value))
}

// Load returns all records.
func (s *FileStore) Load(context.Context) ([]Record, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, fs.ErrClosed
	}
	return sorted(s.table), nil
}

// Apply appends the records to the file.
func (s *FileStore) Apply(_ context.Context, records []Record) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.usableLocked(); err != nil {
		return err
	}
	if len(records) == 0 {
		return nil
	}
	batch := journal.Batch{Synced: s.synced}
	for _, r := range records {
		batch.Add(r.Key, r.Value)
	}
	if err := s.appendLocked(batch); err != nil {
		return err
	}
	for _, r := range records {
		s.put(r.Key, r.Value)
	}
	if s.size > compactAbove && s.size > compactTimes*s.live && s.inPlaceLocked() {
		return s.compactLocked()
	}
	return nil
}

// inPlaceLocked reports whether the path still leads to the open file. If the file or its folder
// was moved, a compaction could replace another store.
func (s *FileStore) inPlaceLocked() bool {
	opened, err := s.file.Stat()
	if err != nil {
		return false
	}
	named, err := os.Stat(s.path)
	return err == nil && os.SameFile(opened, named)
}

func (s *FileStore) usableLocked() error {
	if s.closed {
		return fs.ErrClosed
	}
	return s.broken
}

func (s *FileStore) appendLocked(b journal.Batch) error {
	n, err := s.file.WriteAt(b.Bytes(), s.size)
	s.size += int64(n)
	if err != nil {
		s.broken = fmt.Errorf("append: %w", err)
	}
	return s.broken
}

// Sync syncs the file.
func (s *FileStore) Sync(context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.usableLocked(); err != nil {
		return err
	}
	return s.syncLocked()
}

func (s *FileStore) syncLocked() error {
	if s.synced == s.size {
		return nil
	}
	// A failed sync may have dropped the unwritten pages, so it is never retried.
	if err := s.file.Sync(); err != nil {
		s.broken = fmt.Errorf("sync: %w", err)
		return s.broken
	}
	s.synced = s.size
	return nil
}

// Compact rewrites the file, so that deleted records and earlier values leave it.
func (s *FileStore) Compact(context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.usableLocked(); err != nil || !s.inPlaceLocked() {
		return err
	}
	atomicfile.RemoveCopies(s.path)
	return s.compactLocked()
}

// compactLocked replaces the journal with one that holds only the live records.
func (s *FileStore) compactLocked() error {
	var all journal.Batch
	for _, r := range sorted(s.table) {
		all.Add(r.Key, r.Value)
	}
	data := journal.Begin(&all)
	err := s.closeFile() // Windows cannot replace an open file
	if err == nil {
		err = atomicfile.Write(s.path, data)
	}
	if err == nil {
		err = s.openFile()
	}
	if err != nil {
		s.broken = fmt.Errorf("compact: %w", err)
		return s.broken
	}
	s.size, s.synced = int64(len(data)), int64(len(data))
	return nil
}

// Close marks the file as cleanly closed, closes it and releases the locks.
func (s *FileStore) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil
	}
	var err error
	if s.broken == nil {
		if err = s.syncLocked(); err == nil {
			// After this mark, any earlier bad checksum is damage and not a torn
			// write.
			err = s.appendLocked(journal.Batch{Synced: s.synced})
		}
	}
	s.closed = true
	return errors.Join(err, s.closeFile(), unlockFile(s.lock, nameLockByte))
}
