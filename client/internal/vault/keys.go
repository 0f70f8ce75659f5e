package vault

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"slices"
	"strings"
	"unicode"
)

const (
	secretSize  = 18 // with its checksum, a recovery key has 160 bits, or 32 characters
	keySize     = 32
	sealedExtra = 12 + 16 // the nonce and the tag
	wrappedSize = keySize + keySize + sealedExtra
)

// crockford has no letters that look like digits.
var crockford = base32.NewEncoding("0123456789ABCDEFGHJKMNPQRSTVWXYZ")

// recoveryKey is the secret that the user keeps. No device stores it.
type recoveryKey []byte

func random(size int) []byte {
	b := make([]byte, size)
	_, _ = rand.Read(b) // it never fails
	return b
}

// NewKey returns a recovery key that opens nothing until Create gets it.
func NewKey() string { return recoveryKey(random(secretSize)).text() }

// text is the key as the user sees it.
func (k recoveryKey) text() string {
	sum := sha256.Sum256(k)
	groups := slices.Chunk([]byte(crockford.EncodeToString(slices.Concat(k, sum[:2]))), 4)
	return string(bytes.Join(slices.Collect(groups), []byte("-")))
}

// parseRecoveryKey reads a key as a person types or pastes it. It returns nil if there is a mistake.
func parseRecoveryKey(typed string) recoveryKey {
	plain := strings.Map(func(r rune) rune {
		switch r = unicode.ToUpper(r); {
		case r == 'O':
			return '0'
		case r == 'I' || r == 'L':
			return '1'
		case unicode.IsLetter(r) || unicode.IsDigit(r):
			return r
		}
		return -1
	}, typed)
	plain = plain[max(0, len(plain)-crockford.EncodedLen(secretSize+2)):] // a saved key may have a title
	decoded, err := crockford.DecodeString(plain)
	if err != nil || len(decoded) != secretSize+2 {
		return nil
	}
	if k := recoveryKey(decoded[:secretSize]); strings.ReplaceAll(k.text(), "-", "") == plain {
		return k
	}
	return nil
}

// lock is what a device needs to wrap a data key for a recovery key. It cannot unwrap one. The server
// sees neither field, so it cannot forge a vault.
type lock struct {
	Public []byte `json:"public"`
	Salt   []byte `json:"salt"`
}

func derive(secret, salt []byte, info string) []byte {
	key, _ := hkdf.Key(sha256.New, secret, salt, info, keySize) // it fails only for a huge size
	return key
}

func privateKey(seed []byte) *ecdh.PrivateKey {
	key, _ := ecdh.X25519().NewPrivateKey(seed) // any 32 bytes are valid
	return key
}

func (k recoveryKey) private() *ecdh.PrivateKey {
	return privateKey(derive(k, nil, "rookery vault v1 private"))
}

func (k recoveryKey) lock() lock {
	return lock{Public: k.private().PublicKey().Bytes(), Salt: derive(k, nil, "rookery vault v1 salt")}
}

// wrappingKey returns nil if the other side's key is not valid.
func (l lock) wrappingKey(own *ecdh.PrivateKey, other, ephemeral []byte) []byte {
	public, err := ecdh.X25519().NewPublicKey(other)
	if err != nil {
		return nil
	}
	shared, err := own.ECDH(public)
	if err != nil {
		return nil
	}
	return derive(slices.Concat(shared, ephemeral, l.Public), l.Salt, "rookery vault v1 wrap")
}

func (l lock) wrap(data []byte) []byte {
	own := privateKey(random(keySize))
	ephemeral := own.PublicKey().Bytes()
	return slices.Concat(ephemeral, seal(l.wrappingKey(own, l.Public, ephemeral), data, nil))
}

// unwrap returns nil if the data key was not wrapped for k.
func (k recoveryKey) unwrap(wrapped []byte) []byte {
	ephemeral := wrapped[:keySize]
	return unseal(k.lock().wrappingKey(k.private(), ephemeral, ephemeral), wrapped[keySize:], nil)
}

func newGCM(key []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// seal returns a random nonce, the ciphertext and the tag; or nil, if the key is not one.
func seal(key, plain, context []byte) []byte {
	aead, err := newGCM(key)
	if err != nil {
		return nil
	}
	return aead.Seal(nil, nil, plain, context)
}

// unseal returns nil if anything differs from what seal took and returned.
func unseal(key, sealed, context []byte) []byte {
	aead, err := newGCM(key)
	if err != nil {
		return nil
	}
	plain, err := aead.Open(nil, nil, sealed, context)
	if err != nil {
		return nil
	}
	return plain
}
