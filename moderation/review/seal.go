package review

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"slices"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/invariant"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Secret is the sending device's part of a rewrite's key. It is zero if the device has none.
type Secret [16]byte

// SecretOf converts the secret that a user's actor reports.
func SecretOf(reported []byte) (s Secret) {
	copy(s[:], reported)
	return s
}

// originalOf returns all that a rewrite replaces. Beside payloads, the payload may be empty or well known.
func originalOf(m *nodepb.Send) []byte {
	original := slices.Clip(m.GetPayload())
	for _, p := range m.GetPayloads() {
		original = append(original, p.GetPayload()...)
	}
	return original
}

// disappears reports whether a kept rewrite could outlast the message's own ttl. Sealing is not
// enough then, because a short original can be guessed.
func disappears(m *nodepb.Send) bool {
	return m.GetTtl() != 0 && m.GetTtl() < uint64(2*limits.RewritePeriod.Milliseconds())
}

// cipherOf derives a key from the original payload, which a repeated send has and the store has
// not. A kept rewrite outlives its message, and must not reveal one that was deleted.
func (s Secret) cipherOf(id, original []byte) cipher.AEAD {
	key := hmac.New(sha256.New, slices.Concat(id, s[:]))
	key.Write(original)
	block, err := aes.NewCipher(key.Sum(nil))
	invariant.Check(err == nil, "review: %v", err)
	gcm, err := cipher.NewGCMWithRandomNonce(block)
	invariant.Check(err == nil, "review: %v", err)
	return gcm
}

func (s Secret) seal(id, original, payload []byte) *storepb.Rewrite {
	return &storepb.Rewrite{Sealed: s.cipherOf(id, original).Seal(nil, nil, payload, nil)}
}

// open returns nil unless r is the rewrite of this device, id and payload.
func (s Secret) open(id, original []byte, r *storepb.Rewrite) []byte {
	if r == nil {
		return nil
	}
	// A row of the first format has only the id as its key, which HMAC pads with zeros.
	for _, secret := range []Secret{s, {}} {
		if payload, err := secret.cipherOf(id, original).Open([]byte{}, nil, r.GetSealed(), nil); err == nil {
			return payload
		}
	}
	return nil
}
