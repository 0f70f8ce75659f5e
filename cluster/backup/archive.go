package backup

import (
	"bytes"
	"cmp"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"time"

	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/plaintext"
)

const (
	// format covers the manifest, the parts, their encryption and the stream.
	format        = 1
	manifestName  = "manifest.json"
	maxManifest   = 256 << 20 // enough for 28 TiB
	partBytes     = 8 << 20
	keyIterations = 600_000
	maxNames      = 4 << 20 // more than a manifest can list
	cleanTimeout  = 10 * time.Second
)

type manifest struct {
	Format int `json:"format"`
	// ID is random. It salts the key, and keeps apart the parts of two commands that race.
	ID        string `json:"id"`
	Encrypted bool   `json:"encrypted"`
	// Summary is for people. A restore believes only the stream.
	Summary Summary  `json:"summary"`
	Parts   []string `json:"parts"` // the SHA-256 of each, as stored
}

// archive is a stream that is stored in parts.
type archive struct {
	manifest
	ctx    context.Context
	folder Folder
	aead   cipher.AEAD // nil without a key
	buffer bytes.Buffer
	next   int // the part to read
}

func (a *archive) partName(i int) string { return fmt.Sprintf("%s-%06d.part", a.ID, i) }

// nonce binds a part to its position. No two backups have the same derived key.
func nonce(part int) []byte { return binary.BigEndian.AppendUint64(make([]byte, 4), uint64(part)) }

func checksum(data []byte) string { return fmt.Sprintf("%x", sha256.Sum256(data)) }

func (a *archive) useKey(key string) error {
	switch {
	case a.Encrypted && key == "":
		return errors.New("the backup is encrypted; pass its key with --key-file")
	case !a.Encrypted && key != "":
		return errors.New("the backup is not encrypted, so the key cannot authenticate it; if that is expected, omit --key-file")
	case key == "":
		return nil
	}
	derived, err := pbkdf2.Key(sha256.New, key, []byte(a.ID), keyIterations, 32)
	if err != nil {
		return err
	}
	block, err := aes.NewCipher(derived)
	if err == nil {
		a.aead, err = cipher.NewGCM(block)
	}
	return err
}

// Save stores the stream that open returns in an empty folder. An empty key means no encryption.
func Save(ctx context.Context, folder Folder, key string, open func() (io.ReadCloser, error), progress io.Writer) (Summary, error) {
	return saveAs(ctx, ident.RandomPart(), folder, key, open, progress)
}

func saveAs(ctx context.Context, id string, folder Folder, key string, open func() (io.ReadCloser, error), progress io.Writer) (Summary, error) {
	if names, err := folder.List(ctx, 2); err != nil || len(names) > 0 && !slices.Equal(names, []string{"lost+found/"}) {
		return Summary{}, cmp.Or(err, errors.New("it is not empty, and is never overwritten; use a separate destination for each backup"))
	}
	a := &archive{manifest: manifest{Format: format, ID: id, Encrypted: key != ""}, ctx: ctx, folder: folder}
	if err := a.useKey(key); err != nil {
		return Summary{}, err
	}
	stream, err := open()
	if err != nil {
		return Summary{}, err
	}
	defer stream.Close()
	if a.Summary, err = Read(io.TeeReader(stream, a), Discard{}, progress); err == nil {
		err = a.putPart()
	}
	if err == nil {
		err = a.putManifest()
	}
	if err != nil {
		a.removeParts()
		return Summary{}, err
	}
	return a.Summary, nil
}

// putManifest first looks for the parts, because the folder may have been deleted or unmounted meanwhile.
func (a *archive) putManifest() error {
	names, err := a.folder.List(a.ctx, maxNames)
	if err != nil {
		return err
	}
	if !a.hasParts(names) {
		return errors.New("parts of the backup disappeared from the destination while it was being written")
	}
	text, err := json.MarshalIndent(a.manifest, "", "  ")
	if err != nil {
		return err
	}
	return a.folder.Put(a.ctx, manifestName, append(text, '\n'))
}

// hasParts reports whether all parts are among the names, which it sorts.
func (a *archive) hasParts(names []string) bool {
	slices.Sort(names)
	for i := range a.Parts {
		if _, found := slices.BinarySearch(names, a.partName(i)); !found {
			return false
		}
	}
	return true
}

func (a *archive) Write(p []byte) (int, error) {
	for a.buffer.Write(p); a.buffer.Len() > partBytes; {
		if err := a.putPart(); err != nil {
			return 0, err
		}
	}
	return len(p), nil
}

func (a *archive) putPart() error {
	i, data := len(a.Parts), a.buffer.Next(partBytes)
	if a.aead != nil {
		data = a.aead.Seal(nil, nonce(i), data, nil)
	}
	a.Parts = append(a.Parts, checksum(data))
	return a.folder.Put(a.ctx, a.partName(i), data)
}

// removeParts frees the place for another attempt. A manifest whose Put has failed may exist, and goes first.
func (a *archive) removeParts() {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(a.ctx), cleanTimeout)
	defer cancel()
	if text, err := a.folder.Get(ctx, manifestName, maxManifest); err == nil && bytes.Contains(text, []byte(a.ID)) && a.folder.Remove(ctx, manifestName) != nil {
		return
	}
	for i := 0; i < len(a.Parts) && ctx.Err() == nil; i++ {
		_ = a.folder.Remove(ctx, a.partName(i)) // without a manifest, what stays is no backup
	}
}

// Open returns the stream of a stored backup. It gives no byte that it has not checked.
func Open(ctx context.Context, folder Folder, key string) (io.Reader, error) {
	a := &archive{ctx: ctx, folder: folder}
	text, err := a.get(manifestName, maxManifest)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("it has no %s, so it is not a backup, or the backup was interrupted. If it contains several backups, specify the directory of one of them", manifestName)
	} else if err != nil {
		return nil, err
	}
	if text, err = plaintext.Decode(text); err == nil {
		err = json.Unmarshal(text, &a.manifest)
	}
	switch {
	case a.Format > format:
		return nil, fmt.Errorf("the backup has format %d, and this version reads up to %d; use a newer version", a.Format, format)
	case err != nil:
		return nil, fmt.Errorf("%w: %s: %w", ErrDamaged, manifestName, err)
	case a.Format < 1 || !ident.IsRandomPart(a.ID):
		return nil, fmt.Errorf("%w: %s lacks a valid format or id", ErrDamaged, manifestName)
	}
	if err := a.useKey(key); err != nil {
		return nil, err
	}
	return a, a.getPart()
}

func (a *archive) get(name string, most int64) ([]byte, error) {
	data, err := a.folder.Get(a.ctx, name, most)
	return data, cmp.Or(a.ctx.Err(), err)
}

func (a *archive) Read(p []byte) (int, error) {
	if a.buffer.Len() == 0 {
		if err := a.getPart(); err != nil {
			return 0, err
		}
	}
	return a.buffer.Read(p)
}

func (a *archive) getPart() error {
	if a.next == len(a.Parts) {
		return fmt.Errorf("%w: %s lists too few parts", ErrDamaged, manifestName)
	}
	name := a.partName(a.next)
	data, err := a.get(name, 2*partBytes)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%w: %s is missing", ErrDamaged, name)
	case err != nil:
		return fmt.Errorf("read %s: %w", name, err)
	case checksum(data) != a.Parts[a.next]:
		return fmt.Errorf("%w: %s has a wrong checksum", ErrDamaged, name)
	case a.aead != nil:
		if data, err = a.aead.Open(data[:0], nonce(a.next), data, nil); err != nil {
			return fmt.Errorf("the key is wrong, or %s was altered", name)
		}
	}
	a.buffer, a.next = *bytes.NewBuffer(data), a.next+1
	return nil
}
