package ident

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"strconv"
	"strings"
)

// refreshPrefix lets people and secret scanners recognise a refresh token.
const refreshPrefix = "rkr"

// RefreshSecret is the random part of a refresh token. The server stores only its hash.
// The empty secret stands for no refresh token: its hash and token are empty too.
type RefreshSecret string

// NewRefreshSecret returns a secret of at least 128 random bits.
func NewRefreshSecret() RefreshSecret { return RefreshSecret(rand.Text()) }

// Hash is what the device's row holds. The secret is random, so a fast hash is enough.
func (s RefreshSecret) Hash() []byte {
	if s == "" {
		return nil
	}
	sum := sha256.Sum256([]byte(s))
	return sum[:]
}

// Token returns the refresh token of a device. It names the device, so that it alone is
// enough to find the hash.
func (s RefreshSecret) Token(user string, device uint32) string {
	if s == "" {
		return ""
	}
	return strings.Join([]string{refreshPrefix, base64.RawURLEncoding.EncodeToString([]byte(user)), strconv.FormatUint(uint64(device), 10), string(s)}, ".")
}

// ParseRefreshToken is the inverse of RefreshSecret.Token. Its error never contains the token.
func ParseRefreshToken(token string) (user string, device uint32, secret RefreshSecret, err error) {
	if parts := strings.SplitN(token, ".", 4); len(parts) == 4 {
		name, _ := base64.RawURLEncoding.DecodeString(parts[1])
		number, _ := strconv.ParseUint(parts[2], 10, 32)
		user, device, secret = string(name), uint32(number), RefreshSecret(parts[3])
		if CheckUser(user) == nil && secret.Token(user, device) == token {
			return user, device, secret, nil
		}
	}
	return "", 0, "", errors.New("is not a refresh token")
}
