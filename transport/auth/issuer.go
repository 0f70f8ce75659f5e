package auth

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/strictjson"
	"github.com/rookery-im/rookery/transport/auth/keyset"
)

// externalMax bounds an external token.
const externalMax = limits.Token

// DefaultLeeway is how far an issuer's clock may be ahead.
const DefaultLeeway = 30 * time.Second

// AnyAudience, as Issuer.Audience, accepts the tokens that the issuer has made for any service.
const AnyAudience = "*"

// The claims that name user and device unless configured.
const (
	DefaultUserClaim   = "sub"
	DefaultDeviceClaim = "device"
)

// The values of Issuer.UserID.
const (
	UserIDClaim        = "claim"          // the claim itself
	UserIDHash         = "hash"           // a hash of it
	UserIDHashIfNeeded = "hash-if-needed" // a hash only of a claim that is not a user id
)

// hashedID matches the ids that are derived from a hash.
var hashedID = regexp.MustCompile(`^h_[0-9a-f]{32}$`)

// IssuerKeys are the keys of an external issuer. Both methods are called from
// any goroutine and must not block. keyset.Source is one.
type IssuerKeys interface {
	// Lookup finds a key by id. The error is keyset.ErrUnknown, or
	// keyset.ErrUndecided where it may yet become known.
	Lookup(id string) (*keyset.Key, error)
	// Trusts reports whether a key that Lookup gave is still trusted.
	Trusts(key *keyset.Key) bool
}

// Issuer describes an external identity provider whose tokens are accepted.
type Issuer struct {
	// Name is the required iss claim, apart from trailing slashes.
	Name string
	// Audience is the required aud claim, or AnyAudience. If it is empty, a token must name no
	// audience and no client, because either could be another service.
	Audience string
	// UserClaim and DeviceClaim name the claims that name user and device;
	// DefaultUserClaim and DefaultDeviceClaim if empty.
	UserClaim, DeviceClaim string
	// UserID says how UserClaim becomes a user id; UserIDClaim if empty.
	UserID string
	// Leeway is how long before nbf a token is accepted, for clock skew. It does not extend exp.
	// DefaultLeeway if zero.
	Leeway time.Duration
	Keys   IssuerKeys
}

func (i *Issuer) fill() {
	if i.UserClaim == "" {
		i.UserClaim = DefaultUserClaim
	}
	if i.DeviceClaim == "" {
		i.DeviceClaim = DefaultDeviceClaim
	}
	if i.Leeway == 0 {
		i.Leeway = DefaultLeeway
	}
}

// CheckClaims reports an error if the two claim names are equal or reserved.
func CheckClaims(user, device string) error {
	standing := []string{"iss", "aud", "exp", "nbf", "iat", "jti", "events"}
	switch {
	case user == device:
		return fmt.Errorf("the user claim and the device claim are both %q", user)
	case slices.Contains(standing, user):
		return fmt.Errorf("the claim %q is reserved", user)
	case slices.Contains(append(standing, "sub"), device):
		return fmt.Errorf("the claim %q is reserved", device)
	}
	return nil
}

// validate reports every fault.
func (i *Issuer) validate(cluster string) error {
	var faults []error
	if i.Name == "" {
		faults = append(faults, errors.New("auth: Issuer.Name is empty"))
	}
	if i.Name == cluster {
		faults = append(faults, fmt.Errorf("auth: Issuer.Name %q is reserved for this cluster's own tokens", i.Name))
	}
	if i.Keys == nil {
		faults = append(faults, errors.New("auth: Issuer.Keys is nil"))
	}
	if err := CheckClaims(i.UserClaim, i.DeviceClaim); err != nil {
		faults = append(faults, fmt.Errorf("auth: Issuer: %w", err))
	}
	if !slices.Contains([]string{"", UserIDClaim, UserIDHash, UserIDHashIfNeeded}, i.UserID) {
		faults = append(faults, fmt.Errorf("auth: Issuer.UserID %q is unknown", i.UserID))
	}
	if i.Leeway < 0 || i.Leeway > 5*time.Minute {
		faults = append(faults, fmt.Errorf("auth: Issuer.Leeway %v is not from 0 to 5 minutes", i.Leeway))
	}
	return errors.Join(faults...)
}

// external verifies the tokens of an issuer.
type external struct {
	// immutable
	Issuer
	now    func() time.Time // for exp
	stamp  func() time.Time // for nbf
	parser *jwt.Parser
}

func newExternal(i Issuer, now, stamp func() time.Time) *external {
	jwt.RegisterSigningMethod(keyset.Ed25519, func() jwt.SigningMethod { return jwt.SigningMethodEdDSA })
	options := []jwt.ParserOption{
		jwt.WithValidMethods(keyset.Algorithms()),
		jwt.WithIssuer(i.Name),
		jwt.WithExpirationRequired(),
		jwt.WithLeeway(i.Leeway),
		jwt.WithTimeFunc(now),
		jwt.WithStrictDecoding(),
	}
	if i.Audience != "" && i.Audience != AnyAudience {
		options = append(options, jwt.WithAudience(i.Audience))
	}
	return &external{Issuer: i, now: now, stamp: stamp, parser: jwt.NewParser(options...)}
}

// payloadOf returns a token's claims as JSON, or nil. It verifies nothing.
func payloadOf(token string) []byte {
	_, rest, _ := strings.Cut(token, ".")
	middle, _, _ := strings.Cut(rest, ".")
	data, err := base64.RawURLEncoding.DecodeString(middle)
	if err != nil {
		return nil
	}
	return data
}

// issuerOf returns the issuer that a token claims to come from, or "". It verifies nothing and
// only selects the verifier.
func issuerOf(token string) string {
	var claims struct {
		Issuer string `json:"iss"`
	}
	if json.Unmarshal(payloadOf(token), &claims) != nil {
		return ""
	}
	return claims.Issuer
}

// isNamed reports whether iss names this issuer. Names that differ only in trailing slashes have
// one discovery document, so they cannot belong to two providers.
func (i Issuer) isNamed(iss string) bool {
	return strings.TrimRight(iss, "/") == strings.TrimRight(i.Name, "/")
}

var errOtherIssuer = fmt.Errorf("%w: its iss does not match the server's issuer setting", ErrTokenInvalid)

var errNoAudience = fmt.Errorf("%w: it may be for another service: the server needs issuer-audience", ErrTokenInvalid)

// verify checks a token's signature and claims.
func (o *external) verify(token string) (verified, error) {
	claims := externalClaims{from: o.Issuer}
	var key *keyset.Key
	_, err := o.parser.ParseWithClaims(token, &claims, func(parsed *jwt.Token) (any, error) {
		kid, err := header(token)
		if err != nil {
			return nil, err
		}
		if key, err = o.Keys.Lookup(kid); kid == "" && errors.Is(err, keyset.ErrUnknown) {
			return nil, errNoKeyID
		} else if err != nil {
			return nil, err
		}
		var fitting jwt.VerificationKeySet
		for _, public := range key.For(parsed.Method.Alg()) {
			fitting.Keys = append(fitting.Keys, public)
		}
		if len(fitting.Keys) == 0 {
			return nil, errAlgorithm
		}
		return fitting, nil
	})
	switch {
	case err != nil:
		return verified{}, externalError(err)
	case o.Audience == "" && (len(claims.audience) > 0 || claims.namesClient):
		return verified{}, errNoAudience
	case claims.fault != nil:
		return verified{}, fmt.Errorf("%w: %w", ErrTokenInvalid, claims.fault)
	case !o.now().Before(claims.expires.Time): // exp gets no leeway
		return verified{}, ErrTokenExpired
	}
	v := verified{claims: Claims{User: claims.user, Device: claims.device, Expires: claims.expires.Time}, external: key}
	if claims.begins != nil {
		v.begins = claims.begins.Add(-o.Leeway)
	}
	if o.stamp().Before(v.begins) {
		return verified{}, errEarly
	}
	return v, nil
}

// stillValid reports whether a cached token is still valid.
func (o *external) stillValid(v verified) bool {
	return o.Keys.Trusts(v.external) && o.now().Before(v.claims.Expires) && !o.stamp().Before(v.begins)
}

var (
	errHeader    = errors.New("its header is malformed or unsupported")
	errType      = errors.New("its typ is neither JWT nor at+jwt")
	errAlgorithm = errors.New("its algorithm does not match its key")
	errEarly     = fmt.Errorf("%w: it is not valid yet", ErrTokenInvalid)
)

// header parses the header again, strictly, and returns the key id, if any. It ignores any keys and key
// URLs in the token.
func header(token string) (kid string, err error) {
	first, _, _ := strings.Cut(token, ".")
	data, err := base64.RawURLEncoding.Strict().DecodeString(first)
	if err != nil {
		return "", errHeader
	}
	members, err := strictjson.Object(data)
	if err != nil {
		return "", errHeader
	}
	for _, m := range members {
		switch m.Name {
		case "kid":
			if json.Unmarshal(m.Value, &kid) != nil {
				return "", errNoKeyID
			}
		case "typ":
			// Other token types, such as logout tokens, must not log a user in.
			var typ string
			if json.Unmarshal(m.Value, &typ) != nil {
				return "", errHeader
			}
			typ = strings.TrimPrefix(strings.ToLower(typ), "application/")
			if typ != "jwt" && typ != "at+jwt" {
				return "", errType
			}
		case "crit", "b64", "enc", "zip": // mandatory extensions that we do not support
			return "", errHeader
		}
	}
	return kid, nil
}

// externalClaims implements jwt.Claims with strict parsing. A bad claim is kept in fault and
// reported only if the signature is correct.
type externalClaims struct {
	from Issuer

	issuer   string
	audience jwt.ClaimStrings
	expires  *jwt.NumericDate
	begins   *jwt.NumericDate
	user     string
	device   uint32
	fault    error

	namesClient bool
}

func (c *externalClaims) GetExpirationTime() (*jwt.NumericDate, error) { return c.expires, nil }
func (c *externalClaims) GetIssuedAt() (*jwt.NumericDate, error)       { return nil, nil }
func (c *externalClaims) GetNotBefore() (*jwt.NumericDate, error)      { return nil, nil } // verify checks nbf against another clock
func (c *externalClaims) GetIssuer() (string, error)                   { return c.issuer, nil }
func (c *externalClaims) GetSubject() (string, error)                  { return "", nil }
func (c *externalClaims) GetAudience() (jwt.ClaimStrings, error)       { return c.audience, nil }

var (
	errClaims = errors.New("its claims are malformed, or one is given twice")
	errDate   = errors.New("its exp and nbf must be numbers: seconds since 1970, not milliseconds")
	errDevice = errors.New("its device is not a positive whole number")
	errEvent  = errors.New("it is an event token, not a login token")
)

// UnmarshalJSON implements json.Unmarshaler.
func (c *externalClaims) UnmarshalJSON(data []byte) error {
	if strictjson.Depth(data) > limits.JSONDepth {
		return errClaims
	}
	members, err := strictjson.Object(data)
	if err != nil {
		return errClaims
	}
	var user json.RawMessage
	for _, m := range members {
		if err := c.read(m); err != nil {
			return err
		}
		switch m.Name {
		case c.from.UserClaim:
			user = m.Value
		case c.from.DeviceClaim:
			// Reject null too: a token without a device can link new devices, and must not arise by
			// accident.
			var n wrapperspb.UInt32Value // which also reads "3" and 3.0
			if protojson.Unmarshal(m.Value, &n) != nil || n.GetValue() == 0 {
				c.fault = errDevice
			}
			c.device = n.GetValue()
		case "events": // RFC 8417, section 2.2: marks a security event token
			c.fault = errEvent
		}
	}
	if c.user, err = c.from.userID(user); err != nil {
		c.fault = err
	}
	return nil
}

// userID turns the value of the user claim, a string or a whole number, into a user id. Its
// errors fit a close frame.
func (i Issuer) userID(claim json.RawMessage) (string, error) {
	id, err := strictjson.String(claim)
	if len(claim) > 0 && len(bytes.Trim(claim, "0123456789")) == 0 {
		id, err = string(claim), nil
	}
	valid := ident.CheckUser(id) == nil
	switch {
	case err != nil || id == "":
		return "", fmt.Errorf("it names no user: the server's issuer-user-claim is %s", i.UserClaim)
	// A claim that looks like a hashed id is hashed too, or it could name another user.
	case i.UserID == UserIDHash, i.UserID == UserIDHashIfNeeded && (!valid || hashedID.MatchString(id)):
		sum := sha256.Sum256([]byte(id))
		return "h_" + hex.EncodeToString(sum[:16]), nil
	case !valid:
		return "", fmt.Errorf("the server needs issuer-user-id: hash-if-needed, because %s is not a valid user id", i.UserClaim)
	}
	return id, nil
}

// read parses one of the registered claims.
func (c *externalClaims) read(m strictjson.Member) error {
	switch m.Name {
	case "iss":
		if json.Unmarshal(m.Value, &c.issuer) != nil {
			return errClaims
		}
		if c.from.isNamed(c.issuer) {
			c.issuer = c.from.Name // the parser compares exactly
		}
	case "aud":
		if json.Unmarshal(m.Value, &c.audience) != nil {
			return errClaims
		}
	case "azp", "client_id": // the access tokens of Cognito and Keycloak may have no aud
		c.namesClient = true
	case "exp", "nbf":
		at, err := date(m.Value)
		if err != nil {
			return err
		}
		if m.Name == "exp" {
			c.expires = at
		} else {
			c.begins = at
		}
	}
	return nil
}

// date reads seconds since 1970, up to the year 9999; a fraction is cut off
// from exp and from nbf alike.
func date(value json.RawMessage) (*jwt.NumericDate, error) {
	const last = 253402300799
	seconds, err := strconv.ParseFloat(string(value), 64)
	if err != nil || math.IsNaN(seconds) || seconds < 0 || seconds > last {
		return nil, errDate
	}
	return jwt.NewNumericDate(time.Unix(int64(seconds), 0)), nil
}

// externalError replaces the library's error, as tokenError does.
func externalError(err error) error {
	switch {
	case errors.Is(err, keyset.ErrUndecided):
		return ErrUndecided
	case errors.Is(err, keyset.ErrUnknown):
		return fmt.Errorf("%w: its key is not known", ErrTokenInvalid)
	case errors.Is(err, errNoKeyID):
		return fmt.Errorf("%w: it names no key", ErrTokenInvalid)
	case errors.Is(err, errHeader):
		return fmt.Errorf("%w: %w", ErrTokenInvalid, errHeader)
	case errors.Is(err, errType):
		return fmt.Errorf("%w: %w", ErrTokenInvalid, errType)
	case errors.Is(err, errDate):
		return fmt.Errorf("%w: %w", ErrTokenInvalid, errDate)
	case errors.Is(err, errAlgorithm), errors.Is(err, jwt.ErrTokenSignatureInvalid):
		return fmt.Errorf("%w: its signature or algorithm is wrong", ErrTokenInvalid)
	case errors.Is(err, jwt.ErrTokenExpired):
		return ErrTokenExpired
	case errors.Is(err, jwt.ErrTokenInvalidIssuer):
		return fmt.Errorf("%w: another issuer signed it", ErrTokenInvalid)
	case errors.Is(err, jwt.ErrTokenInvalidAudience):
		return fmt.Errorf("%w: its audience does not match the server's issuer-audience", ErrTokenInvalid)
	case errors.Is(err, jwt.ErrTokenRequiredClaimMissing):
		return fmt.Errorf("%w: a claim is missing: exp or aud", ErrTokenInvalid)
	default:
		return fmt.Errorf("%w: it is malformed", ErrTokenInvalid)
	}
}
