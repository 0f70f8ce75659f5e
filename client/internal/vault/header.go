package vault

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"slices"

	"github.com/rookery-im/rookery/client/internal/e2ee"
)

const (
	magic        = "RKV"
	format       = '1'
	prefixSize   = len(magic) + 1 + wrappedSize
	checksumSize = 4
)

// manifest is the encrypted part of the header. Its times are Unix milliseconds.
type manifest struct {
	// Vault is random, and stays the same until the vault is deleted or overwritten.
	Vault string `json:"vault"`
	// Serial counts the writes, and Generation the data keys.
	Serial     uint64 `json:"serial"`
	Generation uint64 `json:"generation"`
	// Holders are the devices that may have the data key.
	Holders []uint32 `json:"holders"`

	// The secrets of package e2ee are in one of these two.
	Secrets     []byte `json:"secrets,omitempty"`
	SecretsFile *file  `json:"secretsFile,omitempty"`

	Files []file `json:"files,omitempty"`
	// MediaFrom is the server's time before which the files of messages are no longer listed.
	MediaFrom uint64 `json:"mediaFrom,omitempty,string"`
	// Evicted counts the messages that left at the size limit, and Lost those in files that the server lost.
	Evicted int `json:"evicted,omitempty"`
	Lost    int `json:"lost,omitempty"`

	SavedAt int64 `json:"savedAt"`
	// PaidUntil paces the uploads of all devices together; see uploadCost.
	PaidUntil int64 `json:"paidUntil,omitempty"`
}

// file is an upload with its own key.
type file struct {
	ID       string `json:"id"`
	Key      []byte `json:"key"`
	Size     int    `json:"size"` // before encryption
	Messages int    `json:"messages,omitempty"`
	// Expires is when the first of its messages disappears.
	Expires int64 `json:"expires,omitempty"`
}

func (v *manifest) clone() *manifest {
	c := *v
	c.Files = slices.Clone(v.Files)
	return &c
}

func (v *manifest) size() (size int) {
	for _, f := range v.Files {
		size += f.Size
	}
	return size
}

// uploads returns the ids of the vault's own files.
func (v *manifest) uploads() (ids []string) {
	if v.SecretsFile != nil {
		ids = append(ids, v.SecretsFile.ID)
	}
	for _, f := range v.Files {
		ids = append(ids, f.ID)
	}
	return ids
}

// header is the magic, the format, the wrapped data key, the sealed manifest and a checksum. The
// checksum only tells damage from a wrong key.
type header []byte

func checksum(b []byte) []byte {
	sum := sha256.Sum256(b)
	return sum[:checksumSize]
}

func newHeader(user string, key *dataKey, v *manifest) header {
	h := slices.Concat([]byte(magic), []byte{format}, key.Wrapped)
	h = append(h, seal(key.Data, toJSON(v), slices.Concat(h, []byte(user)))...)
	return append(h, checksum(h)...)
}

// check must pass before the other methods are used.
func (h header) check() *e2ee.Refusal {
	end := len(h) - checksumSize
	switch {
	case end < prefixSize || !bytes.HasPrefix(h, []byte(magic)) || !bytes.Equal(checksum(h[:end]), h[end:]):
		return errDamaged
	case h[len(magic)] != format:
		return errNewerFormat
	}
	return nil
}

func (h header) wrapped() []byte { return h[prefixSize-wrappedSize : prefixSize] }

// open returns nil unless a holder of the data key wrote this header for the user.
func (h header) open(user string, data []byte) *manifest {
	var v manifest
	plain := unseal(data, h[prefixSize:len(h)-checksumSize], slices.Concat([]byte(h[:prefixSize]), []byte(user)))
	if json.Unmarshal(plain, &v) != nil {
		return nil
	}
	return &v
}
