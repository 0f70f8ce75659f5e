// Package auth authenticates clients and limits their request rate. It provides tokens, password
// hashing and token buckets, and knows nothing of HTTP, WebSocket or actors.
//
// Tokens are JWTs signed with Ed25519. A valid token names a user and a device. Only the user's
// actor knows whether that device is still linked, so every caller must ask it. One external issuer
// (identity provider) can be configured, with keys from package keyset. Its tokens work like
// Rookery's own if they have a device claim, and replace the password if they do not.
//
// Passwords are hashed with argon2id, which is slow and uses 7 MiB on purpose. Passwords therefore
// has a fixed number of slots and a bounded queue that is fair across client addresses. The
// caller's goroutine or a Hasher does the hashing, so there is no goroutine to stop.
//
// All types are safe for concurrent use.
package auth
