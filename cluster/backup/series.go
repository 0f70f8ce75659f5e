package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/rookery-im/rookery/internal/domain/ident"
)

const folderTime = "20060102T150405Z"

// series is the backups that one cluster's schedule has made in a folder. Each is a folder named
// TIME-CLUSTER-ID. The random ID is also in the manifest and in the name of each part, so no
// manual backup, no renamed copy and no other file is taken for a part of the series.
type series struct {
	root    Folder
	cluster string
	// hidden are the deleted folders that a bucket with versions still lists. Each is read only once.
	hidden map[string]bool
}

// stored is one folder of a series.
type stored struct {
	name, id string
	started  time.Time
	files    []string
	// leftover has no manifest: its backup or its removal was interrupted.
	leftover     bool
	missingFiles int64
}

func (s series) name(started time.Time, id string) string {
	return fmt.Sprintf("%s-%.8s-%s", started.UTC().Format(folderTime), s.cluster, id)
}

// list returns the series, newest first. It leaves out the folders that are damaged or cannot be
// read, so that they are neither counted nor deleted.
func (s series) list(ctx context.Context) ([]stored, error) {
	names, err := s.root.List(ctx, maxNames)
	slices.Sort(names)
	var all []stored
	for _, name := range slices.Backward(names) {
		name, isFolder := strings.CutSuffix(name, "/")
		b := stored{name: name, id: name[strings.LastIndexByte(name, '-')+1:]}
		b.started, _ = time.Parse(folderTime, name[:min(len(name), len(folderTime))]) // or else the names differ
		if !isFolder || s.hidden[name] || !ident.IsRandomPart(b.id) || name != s.name(b.started, b.id) {
			continue
		}
		if ours, err := s.read(ctx, &b); err != nil && !errors.Is(err, fs.ErrPermission) {
			return nil, err
		} else if ours {
			all = append(all, b)
		}
	}
	return all, err
}

func (s series) read(ctx context.Context, b *stored) (ours bool, err error) {
	folder := s.root.Sub(b.name)
	if b.files, err = folder.List(ctx, maxNames); err != nil {
		return false, err
	}
	if _, isBucket := s.root.(objects); isBucket && len(b.files) == 0 {
		s.hidden[b.name] = true
		return false, nil
	}
	if !slices.Contains(b.files, manifestName) {
		b.leftover = !slices.ContainsFunc(b.files, func(name string) bool { return strings.HasPrefix(name, manifestName) })
		return b.leftover, nil
	}
	text, err := folder.Get(ctx, manifestName, maxManifest)
	var a archive
	ours = err == nil && json.Unmarshal(text, &a.manifest) == nil && a.ID == b.id && a.Summary.Cluster == s.cluster && a.hasParts(b.files)
	b.missingFiles = a.Summary.MissingFiles
	return ours, err
}

// remove deletes the manifest first, so that what an interruption leaves is a leftover.
func (s series) remove(ctx context.Context, b stored) (err error) {
	folder := s.root.Sub(b.name)
	if !b.leftover {
		err = folder.Remove(ctx, manifestName)
	}
	for _, name := range b.files {
		// A file that is being written has a dot before its name, and a number after it.
		own := strings.HasPrefix(strings.TrimPrefix(name, "."), b.id+"-") && strings.HasSuffix(strings.TrimRight(name, ".0123456789"), ".part")
		if err == nil && (own || strings.HasPrefix(name, "."+manifestName+".")) {
			err = folder.Remove(ctx, name)
		}
	}
	if _, isDir := s.root.(Directory); isDir && err == nil {
		_ = s.root.Remove(ctx, b.name) // it stays if it holds someone else's file
	}
	return err
}

// extend makes a backup, unless the series has one that began less than every ago: its node may
// have stopped before it could tell the others. It returns that backup, also with an error that
// came after it was stored.
func (s series) extend(ctx context.Context, plan Schedule, open func() (io.ReadCloser, error)) (*stored, error) {
	now := time.Now()
	all, err := s.list(ctx)
	if err != nil {
		return nil, err
	}
	if plan.shared {
		all = nil // a leftover may be the copy's backup in progress, and a recent backup may have the copy's data
	}
	var newest *stored
	for _, b := range all {
		if b.leftover {
			_ = s.remove(ctx, b) // first, to make room; prune reports an error
		} else if age := now.Sub(b.started); newest == nil && age >= 0 && age < plan.Every {
			newest = &b
		}
	}
	if newest == nil {
		id := ident.RandomPart()
		newest = &stored{name: s.name(now, id), id: id, started: now}
		summary, err := saveAs(ctx, id, plan.Disk.forBackup(s.root.Sub(newest.name)), plan.Key, open, io.Discard)
		if newest.missingFiles = summary.MissingFiles; err != nil {
			newest.leftover = true
			_ = s.remove(ctx, *newest) // the empty directory
			return nil, err
		}
	}
	if !plan.shared {
		err = s.prune(ctx, *newest, plan.Keep)
	}
	if err != nil {
		err = fmt.Errorf("the backup is stored, but older ones cannot be deleted: %w", err)
	}
	if newest.missingFiles > 0 {
		err = cmp.Or(err, fmt.Errorf("the backup lacks %d media files that could not be read", newest.missingFiles))
	}
	return newest, err
}

// prune deletes leftovers, and each backup that keep newer ones replace. One that lacks media files
// never replaces a complete one. Newest counts as that even if the clock was set back.
// Others with a date in the future neither count nor are deleted: either clock may be the wrong one.
func (s series) prune(ctx context.Context, newest stored, keep int) error {
	all, err := s.list(ctx)
	at := slices.IndexFunc(all, func(b stored) bool { return b.name == newest.name && !b.leftover })
	if err != nil || at < 0 {
		return cmp.Or(err, errors.New("the destination does not list the new backup"))
	}
	var complete, kept int
	for _, b := range slices.Concat(all[at:at+1], all[:at], all[at+1:]) {
		switch {
		case !b.leftover && b.name != newest.name && b.started.After(time.Now()):
		case b.leftover, b.missingFiles > 0 && kept >= keep, newest.missingFiles == 0 && complete >= keep:
			if err := s.remove(ctx, b); err != nil {
				return err
			}
		case b.missingFiles == 0:
			complete++
			fallthrough
		default:
			kept++
		}
	}
	return nil
}
