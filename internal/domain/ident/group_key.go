package ident

import (
	"crypto/sha256"
	"fmt"
)

// GroupKeyPrefix begins the id of the actor that knows which group has an application's key.
const GroupKeyPrefix = "key:"

// ActorOfGroupKey returns that id. The derivation must never change.
func ActorOfGroupKey(key string) string {
	return fmt.Sprintf("%s%.24x", GroupKeyPrefix, sha256.Sum256([]byte(key)))
}
