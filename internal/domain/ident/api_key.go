package ident

import (
	"crypto/rand"
	"crypto/sha256"
	"strings"
)

// An API key is apiKeyPrefix, its id, an underscore and its secret. The prefix lets secret
// scanners find a key, and the id tells the operator which one to revoke.
const (
	apiKeyPrefix = "rookery_"
	apiKeyIDLen  = 12
)

// NewAPIKey returns a random API key.
func NewAPIKey() (id, key string) {
	id = strings.ToLower(rand.Text()[:apiKeyIDLen])
	return id, apiKeyPrefix + id + "_" + strings.ToLower(rand.Text())
}

// APIKeyID returns the id in an API key, or false if the text does not have the form of one.
func APIKeyID(key string) (string, bool) {
	rest, prefixed := strings.CutPrefix(key, apiKeyPrefix)
	id, _, cut := strings.Cut(rest, "_")
	return id, prefixed && cut && len(id) == apiKeyIDLen
}

// HashAPIKey returns what the cluster stores of a key. The secret has 128 random bits, so
// the hash needs no salt.
func HashAPIKey(key string) []byte {
	sum := sha256.Sum256([]byte(key))
	return sum[:]
}
