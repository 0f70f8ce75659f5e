package keyset

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-jose/go-jose/v4"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/plaintext"
	"github.com/rookery-im/rookery/internal/strictjson"
)

// Bounds of a set. Long keys are slow to verify, and verification runs on the event loop.
const (
	maxBytes   = 256 << 10
	maxKeys    = 64
	maxKeyID   = 256
	maxPerID   = 4 // different keys under one id; a forged token is checked against each
	rsaMinBits = 2048
	rsaMaxBits = 8192
)

// ErrSet means that a key set cannot be used.
var ErrSet = errors.New("not a usable key set")

// Algorithms that a token may be signed by. None is symmetric: a public key
// must never be taken for a shared secret.
func Algorithms() []string {
	return slices.Concat([]string{"EdDSA", Ed25519, "ES256", "ES384", "ES512"}, rsaAlgorithms())
}

// Ed25519 is RFC 9864's name for EdDSA on that curve. Keys and tokens may use either name.
const Ed25519 = "Ed25519"

func rsaAlgorithms() []string { return []string{"RS256", "RS384", "RS512", "PS256", "PS384", "PS512"} }

// Key is one public key. Keys are compared by pointer; a reload keeps the pointer of an unchanged
// key.
type Key struct {
	ID     string
	Public crypto.PublicKey

	algorithms []string
	next       *Key // another key with the same id, which RFC 7517, section 4.5, allows
}

// For returns the keys with k's id that may check a signature of that algorithm.
func (k *Key) For(algorithm string) (fitting []crypto.PublicKey) {
	for ; k != nil; k = k.next {
		if k.Fits(algorithm) {
			fitting = append(fitting, k.Public)
		}
	}
	return fitting
}

// add takes in a further entry with k's id. It reports false if there are too many.
func (k *Key) add(other *Key) bool {
	for n := 1; !k.samePublic(other); k, n = k.next, n+1 {
		if n == maxPerID {
			return false
		}
		if k.next == nil {
			k.next = other
			return true
		}
	}
	k.algorithms = slices.Compact(slices.Sorted(slices.Values(slices.Concat(k.algorithms, other.algorithms))))
	return true
}

// Fits reports whether the key may check a signature of that algorithm.
func (k *Key) Fits(algorithm string) bool { return slices.Contains(k.algorithms, canonical(algorithm)) }

func canonical(algorithm string) string {
	if algorithm == Ed25519 {
		return "EdDSA"
	}
	return algorithm
}

// same reports whether two keys check the same signatures.
func (k *Key) same(other *Key) bool {
	if k == nil || other == nil {
		return k == other
	}
	return k.samePublic(other) && slices.Equal(k.algorithms, other.algorithms) && k.next.same(other.next)
}

func (k *Key) samePublic(other *Key) bool {
	public, ok := k.Public.(interface{ Equal(crypto.PublicKey) bool })
	return ok && public.Equal(other.Public)
}

// Keys are a set, by id.
type Keys map[string]*Key

// sole returns the key of a set with only one id, or nil. A token may omit kid only for such a
// set (OpenID Connect Core, section 10.1).
func (keys Keys) sole() *Key {
	if len(keys) == 1 {
		for _, key := range keys {
			return key
		}
	}
	return nil
}

// Parse reads a key set and lists the keys that it skipped, with reasons. A set without a usable
// key is an error that wraps ErrSet.
func Parse(data []byte) (keys Keys, skipped []string, err error) {
	if len(data) > maxBytes {
		return nil, nil, fmt.Errorf("%w: more than %d bytes", ErrSet, maxBytes)
	}
	entries, err := entriesOf(data)
	if err != nil {
		return nil, nil, fmt.Errorf("%w: %w", ErrSet, err)
	}
	if len(entries) > maxKeys {
		return nil, nil, fmt.Errorf("%w: keys: %d, at most %d", ErrSet, len(entries), maxKeys)
	}
	keys = Keys{}
	for i, entry := range entries {
		members, err := object(entry)
		if err != nil {
			return nil, nil, fmt.Errorf("%w: keys[%d]: %w", ErrSet, i, err)
		}
		key, err := read(members, len(entries) == 1)
		switch {
		case err != nil:
			skipped = append(skipped, fmt.Sprintf("keys[%d] %s: %v", i, strictjson.Shown(key.ID), err))
		case keys[key.ID] == nil:
			keys[key.ID] = key
		case !keys[key.ID].add(key):
			skipped = append(skipped, fmt.Sprintf("keys[%d] %s: more than %d keys have this id", i, strictjson.Shown(key.ID), maxPerID))
		}
	}
	if len(keys) == 0 {
		reasons := append([]string{"no key in it can verify tokens"}, skipped[:min(len(skipped), 3)]...)
		return nil, skipped, fmt.Errorf("%w: %s", ErrSet, strings.Join(reasons, "; "))
	}
	return keys, skipped, nil
}

// entriesOf returns the keys of a set. It names what is often given in place of one.
func entriesOf(data []byte) (entries []json.RawMessage, err error) {
	if data, err = plaintext.Decode(data); err != nil {
		return nil, fmt.Errorf("it %w", err)
	}
	switch start := bytes.TrimSpace(data); {
	case bytes.HasPrefix(start, []byte("-----BEGIN")):
		return nil, errors.New("it is PEM; convert it to a JSON Web Key Set")
	case bytes.HasPrefix(start, []byte("<")):
		return nil, errors.New("it is HTML or XML, not JSON; use the issuer's jwks_uri")
	case strictjson.Depth(data) > limits.JSONDepth:
		return nil, fmt.Errorf("nested deeper than %d", limits.JSONDepth)
	}
	set, err := object(data)
	switch {
	case err != nil:
		return nil, err
	case set["keys"] == nil && set["jwks_uri"] != nil:
		return nil, errors.New("it is a discovery document; use the URL in its jwks_uri")
	case set["keys"] == nil && set["kty"] != nil:
		return nil, errors.New(`it is a single key; wrap it in {"keys":[...]}`)
	case json.Unmarshal(set["keys"], &entries) != nil:
		return nil, errors.New("keys: must be an array")
	}
	return entries, nil
}

func object(data []byte) (map[string]json.RawMessage, error) {
	list, err := strictjson.Object(data)
	if err != nil {
		return nil, err
	}
	members := make(map[string]json.RawMessage, len(list))
	for _, m := range list {
		members[m.Name] = m.Value
	}
	return members, nil
}

// read parses one key. An error gives the reason to skip it. The Key is never nil, so that the
// caller can log its id. A key that is alone in its set needs no id.
func read(members map[string]json.RawMessage, alone bool) (*Key, error) {
	key := new(Key)
	texts := map[string]*string{"kid": &key.ID, "use": new(string), "kty": new(string), "alg": new(string)}
	for name, to := range texts {
		if value, ok := members[name]; ok && json.Unmarshal(value, to) != nil {
			return key, fmt.Errorf("%s: must be a string", name)
		}
	}
	var operations []string
	if value, ok := members["key_ops"]; ok && json.Unmarshal(value, &operations) != nil {
		return key, errors.New("key_ops: must be an array of strings")
	}
	switch use, kty := *texts["use"], *texts["kty"]; {
	case use != "" && use != "sig":
		return key, errors.New("not for signatures")
	case len(operations) > 0 && !slices.Contains(operations, "verify"):
		return key, errors.New("not for checking signatures")
	case kty != "OKP" && kty != "EC" && kty != "RSA":
		return key, errors.New("unsupported key type")
	case key.ID == "" && !alone || len(key.ID) > maxKeyID:
		return key, fmt.Errorf("kid: must be 1 to %d bytes", maxKeyID)
	case members["d"] != nil:
		return key, errors.New("a private key has been published; replace it")
	}
	if err := key.material(members); err != nil {
		return key, err
	}
	return key, key.narrow(*texts["alg"])
}

// material parses the key's numbers. Certificates and their URLs are unused and never reach the
// parser.
func (k *Key) material(members map[string]json.RawMessage) error {
	bare := map[string]json.RawMessage{}
	for _, name := range []string{"kty", "crv", "x", "y", "n", "e"} {
		if value, ok := members[name]; ok {
			bare[name] = value
		}
	}
	for _, name := range []string{"x", "y", "n", "e"} { // some issuers pad these, or use the standard alphabet
		if text, err := strictjson.String(bare[name]); err == nil {
			if number, err := plaintext.Base64(text); err == nil {
				bare[name] = json.RawMessage(`"` + base64.RawURLEncoding.EncodeToString(number) + `"`)
			}
		}
	}
	data, err := json.Marshal(bare)
	if err != nil {
		return fmt.Errorf("read it: %w", err)
	}
	var parsed jose.JSONWebKey
	if err := parsed.UnmarshalJSON(data); err != nil {
		return err
	}
	switch public := parsed.Key.(type) {
	case ed25519.PublicKey:
		if len(public) != ed25519.PublicKeySize {
			return fmt.Errorf("Ed25519 key of %d bytes", len(public))
		}
		k.algorithms = []string{"EdDSA"}
	case *ecdsa.PublicKey:
		k.algorithms = map[elliptic.Curve][]string{
			elliptic.P256(): {"ES256"}, elliptic.P384(): {"ES384"}, elliptic.P521(): {"ES512"},
		}[public.Curve]
	case *rsa.PublicKey:
		if bits := public.N.BitLen(); bits < rsaMinBits || bits > rsaMaxBits {
			return fmt.Errorf("RSA key of %d bits, must be %d to %d", bits, rsaMinBits, rsaMaxBits)
		}
		if public.E < 3 || public.E&1 == 0 || public.E > 1<<31-1 || public.N.Bit(0) == 0 {
			return errors.New("RSA key with an invalid exponent or modulus")
		}
		k.algorithms = rsaAlgorithms()
	default:
		return errors.New("unsupported key type")
	}
	k.Public = parsed.Key
	return nil
}

// narrow restricts the key to the algorithm that it was published for.
func (k *Key) narrow(algorithm string) error {
	switch {
	case algorithm == "":
		return nil
	case !k.Fits(algorithm):
		return fmt.Errorf("alg: %s does not fit the key or is unsupported", strictjson.Shown(algorithm))
	}
	k.algorithms = []string{canonical(algorithm)}
	return nil
}

// adopt keeps the old pointer for each unchanged key.
func (keys Keys) adopt(old Keys) {
	for id, key := range keys {
		if before := old[id]; before != nil && before.same(key) {
			keys[id] = before
		}
	}
}
