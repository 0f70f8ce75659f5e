package ident

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"hash/crc32"
	"strings"

	"github.com/rookery-im/rookery/internal/domain/limits"
)

// A media id is "m_", the key of its file, and a secret. The key derives from the file's
// bytes, and names the actor that keeps its record. The secret makes the id unguessable.
const (
	mediaPrefix  = "m_"
	mediaPartLen = 24 // characters of the key, and of the secret: 120 bits each
	mediaDigits  = "abcdefghijklmnopqrstuvwxyz234567"
)

// The prefixes of media actors. No user or group id has a colon.
const (
	FilePrefix    = "f:" // followed by a file key
	UploadsPrefix = "m:" // see ActorOfUploads
)

// FileActorLen is the length of the id of a file's actor.
const FileActorLen = len(FilePrefix) + mediaPartLen

// MediaIDLen is the length of a media id.
const MediaIDLen = len(mediaPrefix) + 2*mediaPartLen

// ErrMediaID means that a text is not a media id.
var ErrMediaID = errors.New("must be a media id: m_ and 48 lower-case letters and digits")

var mediaEncoding = base32.NewEncoding(mediaDigits)

func fileKey(sum []byte) string {
	key := sha256.Sum256(append([]byte("rookery file key "), sum...))
	return mediaEncoding.EncodeToString(key[:])[:mediaPartLen]
}

// RandomPart returns 120 random bits in the alphabet of media ids.
func RandomPart() string { return strings.ToLower(rand.Text()[:mediaPartLen]) }

// IsRandomPart reports whether RandomPart could have returned s.
func IsRandomPart(s string) bool { return len(s) == mediaPartLen && strings.Trim(s, mediaDigits) == "" }

// NewMediaID returns a new id for the bytes with this SHA-256.
func NewMediaID(sum []byte) string { return mediaPrefix + fileKey(sum) + RandomPart() }

// CheckMediaID reports what is wrong with a media id, or nil.
func CheckMediaID(id string) error {
	rest, ok := strings.CutPrefix(id, mediaPrefix)
	if !ok || len(rest) != 2*mediaPartLen || strings.Trim(rest, mediaDigits) != "" {
		return ErrMediaID
	}
	return nil
}

// NewFileName returns a new name under which to store the bytes with this SHA-256.
func NewFileName(sum []byte) string { return fileKey(sum) + "." + RandomPart() }

// IsFileName reports whether NewFileName could have returned name.
func IsFileName(name string) bool {
	key, generation, _ := strings.Cut(name, ".")
	return IsRandomPart(key) && IsRandomPart(generation)
}

// ActorOfMedia returns the actor that keeps the record of a valid media id.
func ActorOfMedia(id string) string { return FilePrefix + id[len(mediaPrefix):][:mediaPartLen] }

// ActorOfFile returns the actor that keeps the record of a valid file name.
func ActorOfFile(name string) string { return FilePrefix + name[:mediaPartLen] }

// ActorOfUploads returns the actor that keeps a user's uploads. An id that is too long for an
// actor's is replaced by its hash, after a character that no user id has.
func ActorOfUploads(user string) string {
	if len(UploadsPrefix)+len(user) > limits.UserID {
		sum := sha256.Sum256([]byte(user))
		return UploadsPrefix + "#" + fileKey(sum[:])
	}
	return UploadsPrefix + user
}

// VaultPart returns the number of the part in which a vault stores a media id.
func VaultPart(id string) byte { return byte(crc32.ChecksumIEEE([]byte(id))) }
