package ident

import (
	"errors"
	"strings"
)

// DirectoryPrefix begins the id of an actor that lists a shard's accounts. No user id has a colon.
const DirectoryPrefix = "users:"

// PushTokenPrefix begins the id of the actor that knows which devices have a push token.
const PushTokenPrefix = "push:"

// ErrUserDots is the error for a new id that URLs treat as a relative path (RFC 3986, section 5.2.4).
var ErrUserDots = errors.New(`must not be "." or "..", which cannot be part of a URL's path`)

// CheckNewUser is CheckUser for an account that is to be registered.
func CheckNewUser(id string) error {
	if id == "." || id == ".." {
		return ErrUserDots
	}
	return CheckUser(id)
}

// FoldUser returns the user id that all spellings of a valid id have in common: its lower
// case. Ids are ASCII, so they have no other equivalent forms. A leading "G_" stays, because
// "g_" marks groups.
func FoldUser(id string) string {
	lower := strings.ToLower(id)
	if rest, ok := strings.CutPrefix(lower, GroupPrefix); ok {
		return "G_" + rest
	}
	return lower
}
