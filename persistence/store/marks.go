package store

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/cespare/xxhash/v2"
)

// Badger treats a damaged record in a memtable log or the manifest as a torn tail, and
// silently drops the rest. So each checkpoint writes marks to the file SYNCED, which record
// what these append-only files held when they were synced, and Open compares. A memtable log
// may be missing, empty or replaced (judged by inode and birth time) only if the manifest
// shows that Badger flushed it to a table.

const marksName = "SYNCED"

type marks struct {
	Files []mark `json:"files"`
	Check uint32 `json:"check"`
	// KnowsProgress is missing after a run of a release that ignores PURGED.
	KnowsProgress bool `json:"knowsProgress,omitempty"`

	absent bool // SYNCED does not exist
}

type mark struct {
	Name   string `json:"name"`
	Inode  uint64 `json:"inode"`
	Born   int64  `json:"born"`            // ns; see identify
	Length int64  `json:"length"`          // up to the last byte that is not zero: logs are preallocated
	Sum    uint64 `json:"sum"`             // xxhash of these bytes
	Loose  bool   `json:"loose,omitempty"` // a memtable log that may already have been flushed
}

func (m marks) check() uint32 {
	var text []string
	for _, k := range m.Files {
		one := fmt.Sprint(k.Name, " ", k.Inode, k.Born, k.Length, k.Sum)
		if k.Loose {
			one += " loose"
		}
		text = append(text, "{"+one+"}")
	}
	return crc32.Checksum(fmt.Append(nil, text), castagnoli)
}

// written returns the length of b without trailing zeros. It compares whole pages, because a
// new log is mostly zeros.
func written(b []byte) int {
	const page = 4 << 10
	for len(b) >= page && bytes.Count(b[len(b)-page:], []byte{0}) == page { // bytes.Equal is slow under the race detector
		b = b[:len(b)-page]
	}
	return len(bytes.TrimRight(b, "\x00"))
}

// measure hashes a file up to its last non-zero byte, reading at most limit bytes.
func measure(path string, limit int64) (length int64, sum uint64, err error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, 0, err
	}
	defer f.Close()
	var (
		h       = xxhash.New()
		buf     = make([]byte, 256<<10)
		zeros   = make([]byte, 4<<10)
		skipped int64 // zeros read and not hashed, in case nothing follows
		r       = io.NewSectionReader(f, 0, min(limit, dataEnd(f)))
	)
	for {
		n, err := r.Read(buf)
		end := written(buf[:n])
		if end > 0 {
			for length += skipped; skipped > 0; skipped -= min(skipped, int64(len(zeros))) {
				h.Write(zeros[:min(skipped, int64(len(zeros)))])
			}
			h.Write(buf[:end])
			length += int64(end)
		}
		skipped += int64(n - end)
		if err == io.EOF {
			return length, h.Sum64(), nil
		}
		if err != nil {
			return 0, 0, err
		}
	}
}

// writeMarks records what the files hold. They are synced and not being written, but Badger
// may flush a log to a table at any moment. So the manifest is read first: its later records
// then explain any log that disappears.
func writeMarks(dir string, order *logOrder) error {
	seen, flushed := order.scan(dir)
	names, err := logPaths(dir)
	if err != nil {
		return fmt.Errorf("marks: %w", err)
	}
	m := marks{KnowsProgress: true}
	for _, path := range append([]string{filepath.Join(dir, manifestName)}, names...) {
		inode, born, ok := identify(path)
		if !ok {
			continue
		}
		limit, name := int64(1<<62), filepath.Base(path)
		if name == manifestName {
			limit = seen
		}
		length, sum, err := measure(path, limit)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return fmt.Errorf("marks: %w", err)
		}
		// Badger is removing this log; its rows are in a table.
		if i, b, ok := identify(path); !ok || i != inode || b != born {
			continue
		}
		m.Files = append(m.Files, mark{name, inode, born, length, sum, flushed(name)})
	}
	return m.save(dir)
}

func (m marks) save(dir string) error {
	m.Check = m.check()
	data, err := json.Marshal(m)
	if err != nil {
		return fmt.Errorf("marks: %w", err)
	}
	tmp := filepath.Join(dir, marksName+".tmp")
	if err := os.WriteFile(tmp, data, 0o600); err != nil {
		return fmt.Errorf("marks: %w", err)
	}
	if err := syncFile(tmp); err != nil {
		return fmt.Errorf("marks: %w", err)
	}
	if err := os.Rename(tmp, filepath.Join(dir, marksName)); err != nil {
		return fmt.Errorf("marks: %w", err)
	}
	return syncFile(dir)
}

// readMarks returns the last checkpoint's marks, with absent set if there are none.
func readMarks(dir string) (marks, error) {
	path := filepath.Join(dir, marksName)
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return marks{absent: true}, nil
	}
	if err != nil {
		return marks{}, fmt.Errorf("store: open: %w", err)
	}
	var m marks
	if err := json.Unmarshal(data, &m); err != nil || m.Check != m.check() {
		return marks{}, fmt.Errorf("%w: %s does not match its checksum", ErrDamaged, path)
	}
	return m, nil
}

// sinceMarks returns the manifest's marked length, or -1 if it is no longer the same file, and the
// marked memtable logs that are gone.
func sinceMarks(dir string) (from int64, gone []mark, err error) {
	m, err := readMarks(dir)
	if m.absent {
		return manifestHeader, nil, nil
	}
	from = -1
	for _, k := range m.Files {
		there, err := k.verify(dir)
		switch {
		case err != nil:
			return -1, nil, err
		case k.Name == manifestName && there:
			from = k.Length
		case k.Name != manifestName && !there:
			gone = append(gone, k)
		}
	}
	return from, gone, err
}

func verifyMarks(dir string) error {
	from, logs, err := sinceMarks(dir)
	if err != nil {
		return err
	}
	var gone []string
	for _, k := range logs {
		if k.holdsRows() {
			gone = append(gone, k.Name)
		}
	}
	if from < 0 || len(gone) == 0 { // after a rewrite of the manifest, flushes cannot be counted
		return nil
	}
	path := filepath.Join(dir, manifestName)
	data, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("store: open: %w", err)
	}
	flushed := 0
	for _, r := range manifestRecords(data, from) {
		if r.flush() {
			flushed++
		}
	}
	if len(gone) > flushed {
		return fmt.Errorf("%w: memtable logs %s are missing or empty, but only %d were flushed to tables since the last checkpoint", ErrDamaged, strings.Join(gone, ", "), flushed)
	}
	return nil
}

// logHeader is what a memtable log begins with.
const logHeader = 20

func (k mark) holdsRows() bool {
	return strings.HasSuffix(k.Name, memSuffix) && k.Length > logHeader && !k.Loose
}

// verify reports whether the marked file, or a copy of it, is present.
func (k mark) verify(dir string) (bool, error) {
	path := filepath.Join(dir, k.Name)
	inode, born, ok := identify(path)
	if !ok {
		return false, nil
	}
	info, err := os.Stat(path)
	if err != nil {
		return false, fmt.Errorf("store: open: %w", err)
	}
	if info.Size() == 0 {
		return false, nil
	}
	length, sum, err := measure(path, k.Length)
	if err != nil {
		return false, fmt.Errorf("store: open: %w", err)
	}
	if length == k.Length && sum == k.Sum {
		return true, nil
	}
	if inode != k.Inode || born != k.Born {
		return false, nil
	}
	return false, fmt.Errorf("%w: the first %d bytes of %s have changed since they were synced", ErrDamaged, k.Length, path)
}
