package auth

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/google/uuid"

	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/plaintext"
)

// Key signs tokens. Private is never logged or shown.
type Key struct {
	ID        string
	Private   ed25519.PrivateKey
	Public    ed25519.PublicKey
	CreatedAt time.Time
}

// Keys is the set of signing keys. Both methods are called from any goroutine and must not block,
// because Verify may run on the event loop.
type Keys interface {
	// Signing is the key that new tokens are signed with; false before there is one.
	Signing() (Key, bool)
	// Lookup finds a key by id; one that is not found is not trusted any more.
	Lookup(id string) (Key, bool)
}

// Errors of Verify, Prove and Issue.
var (
	ErrTokenExpired = errors.New("the token has expired")
	ErrTokenInvalid = errors.New("the token is not valid")
	ErrNoKey        = errors.New("no signing key yet")
	// ErrUndecided: the token's key is not known, but this node does not know
	// all keys yet, as after a restart.
	ErrUndecided = errors.New("the token cannot be verified yet")
	// ErrNoDevice: the external token is valid but names no device.
	ErrNoDevice = errors.New("the token names no device: link one by POST /v1/devices")
	// ErrNoProof: the token is valid but cannot be used to link a device.
	ErrNoProof = errors.New("an issuer token that names a user but no device is required")
)

// tokenMax bounds the length of our own tokens, which have about 300 bytes.
const tokenMax = 2048

// Claims are the contents of a valid token.
type Claims struct {
	User    string
	Device  uint32
	Linked  uint64 // when the device was linked, in Unix milliseconds; 0 in an issuer's token, and in one of release 0.8
	Expires time.Time
}

// TokensConfig configures Tokens.
type TokensConfig struct {
	// Cluster is the id of the cluster: the issuer of its tokens.
	Cluster string
	Keys    Keys
	// Complete reports whether Keys has every key; always if nil.
	Complete func() bool
	// Issuer is an external issuer whose tokens are accepted too; none if nil.
	Issuer *Issuer
	// Life of a token; limits.TokenLife if zero.
	Life time.Duration
	// Cache is how many verified tokens are cached; 65,536 if zero.
	Cache int
	// Now is the clock for expiry, and Stamp the clock for issuing and for not-before; time.Now if
	// nil. They differ after a clock jump, when it is unknown which time is right.
	Now, Stamp func() time.Time
	Metrics    *Metrics
}

func (c *TokensConfig) fill() {
	if c.Life == 0 {
		c.Life = limits.TokenLife
	}
	if c.Cache == 0 {
		c.Cache = 1 << 16
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Stamp == nil {
		c.Stamp = c.Now
	}
	if c.Metrics == nil {
		c.Metrics = NewMetrics(nil)
	}
	if c.Complete == nil {
		c.Complete = func() bool { return true }
	}
	if c.Issuer != nil {
		filled := *c.Issuer
		filled.fill()
		c.Issuer = &filled
	}
}

// Validate reports every fault of the configuration.
func (c TokensConfig) Validate() error {
	var faults []error
	if c.Cluster == "" {
		faults = append(faults, errors.New("auth: Cluster is empty"))
	}
	if c.Keys == nil {
		faults = append(faults, errors.New("auth: Keys is nil"))
	}
	if c.Life < 0 || c.Life%time.Second != 0 {
		faults = append(faults, fmt.Errorf("auth: Life %v is not a positive number of seconds", c.Life))
	}
	if c.Cache < 0 {
		faults = append(faults, fmt.Errorf("auth: Cache %d is negative", c.Cache))
	}
	if c.Issuer != nil {
		faults = append(faults, c.Issuer.validate(c.Cluster))
	}
	return errors.Join(faults...)
}

// Tokens issues and verifies tokens.
type Tokens struct {
	// immutable
	cfg    TokensConfig
	parser *jwt.Parser

	external atomic.Pointer[external] // nil without an external issuer
	life     atomic.Int64
	cache    *cache
}

// NewTokens makes a Tokens.
func NewTokens(cfg TokensConfig) (*Tokens, error) {
	cfg.fill()
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	t := &Tokens{
		cfg: cfg,
		parser: jwt.NewParser(
			jwt.WithValidMethods([]string{jwt.SigningMethodEdDSA.Alg()}),
			jwt.WithIssuer(cfg.Cluster),
			jwt.WithExpirationRequired(),
			jwt.WithTimeFunc(cfg.Now),
			jwt.WithStrictDecoding(),
		),
		cache: newCache(cfg.Cache),
	}
	return t, t.Update(cfg.Issuer, cfg.Life)
}

// Update replaces the external issuer, which may be nil, and the life of new tokens. Give another
// issuer new Keys, or the cache keeps the tokens of the last.
func (t *Tokens) Update(issuer *Issuer, life time.Duration) error {
	cfg := t.cfg
	cfg.Issuer, cfg.Life = issuer, life
	cfg.fill()
	if err := cfg.Validate(); err != nil {
		return err
	}

	var next *external
	if cfg.Issuer != nil {
		next = newExternal(*cfg.Issuer, cfg.Now, cfg.Stamp)
	}
	t.external.Store(next)
	t.life.Store(int64(cfg.Life))
	return nil
}

// wireClaims is the JSON form of the claims.
type wireClaims struct {
	jwt.RegisteredClaims
	Device uint32 `json:"dev"`
	Linked uint64 `json:"lnk,omitempty"`
}

// Ready is ErrNoKey before there is a key to sign with.
func (t *Tokens) Ready() error {
	if _, ok := t.cfg.Keys.Signing(); !ok {
		return ErrNoKey
	}
	return nil
}

// Issue makes a token for a device, and says when it expires. The error is
// ErrNoKey, or a failure to sign.
func (t *Tokens) Issue(user string, device uint32, linked uint64) (string, time.Time, error) {
	key, ok := t.cfg.Keys.Signing()
	if !ok {
		return "", time.Time{}, ErrNoKey
	}
	now := t.cfg.Stamp().Truncate(time.Second)
	expires := now.Add(time.Duration(t.life.Load()))
	jti, err := uuid.NewRandom()
	if err != nil {
		return "", time.Time{}, fmt.Errorf("issue token: %w", err)
	}
	token := jwt.NewWithClaims(jwt.SigningMethodEdDSA, wireClaims{
		RegisteredClaims: jwt.RegisteredClaims{
			Issuer:    t.cfg.Cluster,
			Subject:   user,
			IssuedAt:  jwt.NewNumericDate(now),
			ExpiresAt: jwt.NewNumericDate(expires),
			ID:        jti.String(),
		},
		Device: device,
		Linked: linked,
	})
	token.Header["kid"] = key.ID
	signed, err := token.SignedString(key.Private)
	if err != nil {
		return "", time.Time{}, fmt.Errorf("issue token: %w", err)
	}
	t.cfg.Metrics.issued.Inc()
	return signed, expires.UTC(), nil
}

// External reports whether an external issuer manages accounts and passwords.
func (t *Tokens) External() bool { return t.external.Load() != nil }

// Verify returns the user and device of a token. The error is ErrTokenExpired, ErrUndecided or
// ErrNoDevice, or wraps ErrTokenInvalid. Its text is safe to show to the client and quotes nothing
// from the token.
func (t *Tokens) Verify(token string) (Claims, error) {
	claims, _, err := t.verify(token)
	if err == nil && claims.Device == 0 {
		return Claims{}, ErrNoDevice
	}
	return claims, err
}

// Cached is Verify for a token that the cache has. It checks no signature, and reports false
// if Verify must decide.
func (t *Tokens) Cached(token string) (Claims, bool) {
	if len(token) > externalMax {
		return Claims{}, false
	}
	hit, ok := t.cache.get(digestOf(token))
	if !ok || hit.claims.Device == 0 || !t.stillValid(hit) {
		return Claims{}, false
	}
	t.cfg.Metrics.cached.Inc()
	return hit.claims, true
}

// Prove returns the user of an external token without a device claim. Such a token replaces a
// password. The errors are those of Verify, with ErrNoProof in slot of ErrNoDevice.
func (t *Tokens) Prove(token string) (user string, err error) {
	claims, external, err := t.verify(token)
	switch {
	case err != nil:
		return "", err
	case !external || claims.Device != 0:
		return "", ErrNoProof
	}
	return claims.User, nil
}

// IssuedTo reports whether this cluster gave a token to a device, even if the token has expired.
// It grants no access. The only error is ErrUndecided.
func (t *Tokens) IssuedTo(token, user string, device uint32) (bool, error) {
	if len(token) > tokenMax {
		return false, nil
	}
	_, _, err := t.parse(token)
	if errors.Is(err, ErrUndecided) {
		return false, err
	}
	signed := err == nil || errors.Is(err, ErrTokenExpired)
	var wire wireClaims
	_, _, err = t.parser.ParseUnverified(token, &wire)
	return signed && err == nil && wire.Subject == user && wire.Device == device, nil
}

// verify checks a token and reports whether it is external. An external token may name no device.
func (t *Tokens) verify(token string) (Claims, bool, error) {
	if len(token) > externalMax {
		t.cfg.Metrics.invalid.Inc()
		return Claims{}, false, fmt.Errorf("%w: it is too long: more than %d bytes", ErrTokenInvalid, externalMax)
	}
	if cause := misspelled(token); cause != "" {
		t.cfg.Metrics.invalid.Inc()
		return Claims{}, false, fmt.Errorf("%w: it is malformed: %s", ErrTokenInvalid, cause)
	}
	sum := digestOf(token)
	if hit, ok := t.cache.get(sum); ok {
		if t.stillValid(hit) {
			t.cfg.Metrics.cached.Inc()
			return hit.claims, hit.external != nil, nil
		}
		t.cache.drop(sum)
	}
	v, err := t.verifyUncached(token)
	switch {
	case errors.Is(err, ErrTokenExpired):
		t.cfg.Metrics.expired.Inc()
	case errors.Is(err, ErrUndecided):
		t.cfg.Metrics.undecided.Inc()
	case err != nil:
		t.cfg.Metrics.invalid.Inc()
	default:
		t.cfg.Metrics.verified.Inc()
		t.cache.put(sum, v)
	}
	return v.claims, v.external != nil, err
}

// misspelled names a common mistake in passing a token on, or returns "".
func misspelled(token string) string {
	switch {
	case strings.ContainsAny(token, "\r\n"): // base64 decoders skip these, so one token would have many spellings
		return "it has a line break"
	case strings.HasPrefix(token, "b'"):
		return "it is Python's b'...'; use decode() instead of str()"
	case strings.HasPrefix(token, `"`), strings.HasPrefix(token, "'"):
		return "it is in quotes"
	case strings.HasPrefix(token, plaintext.BOM):
		return "it begins with a byte order mark"
	case strings.HasPrefix(token, "Bearer "), strings.HasPrefix(token, "bearer "):
		return `it begins with "Bearer"`
	case strings.Contains(token, " "):
		return "it has a space"
	case strings.Count(token, ".") != 2:
		return "not a signed JWT, but opaque, encrypted or cut short"
	case strings.Contains(token, "="):
		return "its base64 is padded"
	}
	return ""
}

// stillValid reports whether a cached token's key is still trusted and the token has not expired.
func (t *Tokens) stillValid(v verified) bool {
	if v.external != nil {
		issuer := t.external.Load()
		return issuer != nil && issuer.stillValid(v)
	}
	_, trusted := t.cfg.Keys.Lookup(v.key)
	return trusted && t.cfg.Now().Before(v.claims.Expires)
}

func (t *Tokens) verifyUncached(token string) (verified, error) {
	if issuer := t.external.Load(); issuer != nil {
		switch iss := issuerOf(token); {
		case iss == t.cfg.Cluster, iss == "":
		case issuer.isNamed(iss):
			return issuer.verify(token)
		default:
			return verified{}, errOtherIssuer
		}
	}
	if len(token) > tokenMax {
		return verified{}, fmt.Errorf("%w: it is too long", ErrTokenInvalid)
	}
	claims, key, err := t.parse(token)
	return verified{claims: claims, key: key}, err
}

func (t *Tokens) parse(token string) (Claims, string, error) {
	var wire wireClaims
	var kid string
	_, err := t.parser.ParseWithClaims(token, &wire, func(parsed *jwt.Token) (any, error) {
		id, ok := parsed.Header["kid"].(string)
		if !ok || id == "" {
			return nil, errNoKeyID
		}
		complete := t.cfg.Complete() // before Lookup, or a key could arrive in between
		key, ok := t.cfg.Keys.Lookup(id)
		switch {
		case !ok && !complete:
			return nil, ErrUndecided
		case !ok:
			return nil, errUnknownKey
		}
		kid = key.ID
		return key.Public, nil
	})
	if err != nil {
		return Claims{}, "", tokenError(err)
	}
	if ident.CheckUser(wire.Subject) != nil || wire.Device == 0 {
		return Claims{}, "", fmt.Errorf("%w: it names no user and device", ErrTokenInvalid)
	}
	return Claims{User: wire.Subject, Device: wire.Device, Linked: wire.Linked, Expires: wire.ExpiresAt.Time}, kid, nil
}

var (
	errNoKeyID    = errors.New("no key id")
	errUnknownKey = errors.New("unknown key")
)

// tokenError replaces the library's error, which may quote the token. Only a token with a correct
// signature is reported as expired.
func tokenError(err error) error {
	switch {
	case errors.Is(err, jwt.ErrTokenSignatureInvalid):
		return fmt.Errorf("%w: its signature or algorithm is wrong", ErrTokenInvalid)
	case errors.Is(err, errNoKeyID):
		return fmt.Errorf("%w: it names no key", ErrTokenInvalid)
	case errors.Is(err, ErrUndecided):
		return ErrUndecided
	case errors.Is(err, errUnknownKey):
		return fmt.Errorf("%w: its key, or its issuer, is not known", ErrTokenInvalid)
	case errors.Is(err, jwt.ErrTokenInvalidIssuer):
		return fmt.Errorf("%w: another cluster issued it", ErrTokenInvalid)
	case errors.Is(err, jwt.ErrTokenExpired):
		return ErrTokenExpired
	case errors.Is(err, jwt.ErrTokenRequiredClaimMissing):
		return fmt.Errorf("%w: a claim is missing", ErrTokenInvalid)
	default:
		return fmt.Errorf("%w: it is malformed", ErrTokenInvalid)
	}
}
