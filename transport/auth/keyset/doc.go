// Package keyset holds the public keys of an external token issuer: a JSON Web Key Set (RFC 7517)
// from a file or URL, reloaded periodically.
//
// Parse rejects a set that two parsers could read differently (repeated member names or key ids).
// It skips keys that are too weak or not meant for signatures.
//
// A Source keeps the last good set, for at most Config.MaxStale while reloads fail. Lookup never
// blocks. An unknown key id makes Run reload the set, at most once per Config.MinGap. Until then
// Lookup returns ErrUndecided, so that a token signed by a new key is not rejected as invalid.
package keyset
