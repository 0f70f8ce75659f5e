package auth

import (
	"crypto/ed25519"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/transport/auth/keyset"
)

// provider returns Tokens for an issuer with two keys under one id, and a function that signs
// claims with the second.
func provider(t *testing.T, userID string) (*Tokens, func(header, claims string) string) {
	t.Helper()
	first, second := key(t, "k"), ed25519.NewKeyFromSeed([]byte(strings.Repeat("2", ed25519.SeedSize)))
	keys := keysOf(t, jwk(t, "k", first.Public, ""), jwk(t, "k", second.Public(), `,"alg":"Ed25519"`))
	tokens, err := NewTokens(TokensConfig{
		Cluster: "c1", Keys: &keyring{}, Now: func() time.Time { return time.Unix(1_800_000_000, 0) },
		Issuer: &Issuer{Name: issuerName, UserID: userID, Keys: &testIssuer{keys: keys, unknown: keyset.ErrUnknown}},
	})
	if err != nil {
		t.Fatal(err)
	}
	return tokens, func(header, claims string) string {
		return raw(second, `{"kid":"k",`+header+`}`, fmt.Sprintf(`{"iss":%q,%s}`, issuerName, claims))
	}
}

const (
	edDSA = `"alg":"EdDSA"`
	later = `"exp":1900000000`
)

// Operators copy the issuer with or without its last slash, and providers have both.
func TestIssuerWithOtherSlashes(t *testing.T) {
	for suffix, accepted := range map[string]bool{"/": true, "//": true, "/x": false} {
		tokens, sign := provider(t, "")
		token := sign(edDSA, later+`,"sub":"alice"`)
		issuer := tokens.external.Load().Issuer
		issuer.Name = issuerName + suffix
		if err := tokens.Update(&issuer, time.Hour); err != nil {
			t.Fatal(err)
		}
		if _, err := tokens.Prove(token); (err == nil) != accepted {
			t.Errorf("the issuer %s: %v", issuer.Name, err)
		}
	}
}

// The derived ids are stored, so they must never change.
func TestUserIDs(t *testing.T) {
	for _, c := range []struct{ mode, claim, want string }{
		{UserIDClaim, `42`, "42"},
		{UserIDClaim, `"f:x:y"`, "the token is not valid: the server needs issuer-user-id: hash-if-needed, because sub is not a valid user id"},
		{UserIDHash, `"alice"`, "h_2bd806c97f0e00af1a1fc3328fa763a9"},
		{UserIDHash, `"samlp|acme|ann@acme.com"`, "h_0ddeb4896eb0dd498394f71109a8a340"},
		{UserIDHash, `""`, "the token is not valid: it names no user: the server's issuer-user-claim is sub"},
		{UserIDHash, `"\ud800"`, "the token is not valid: it names no user: the server's issuer-user-claim is sub"},
		{UserIDHashIfNeeded, `"alice"`, "alice"},
		{UserIDHashIfNeeded, `"f:x:y"`, "h_7221403d73385ae32d221d852682571c"},
		{UserIDHashIfNeeded, `"g_1"`, "h_bf173953a9e841d74581faeb7ca36ed5"},
		{UserIDHashIfNeeded, `"h_7221403d73385ae32d221d852682571c"`, "h_86e08dcf5ecc4a23be955ea78c5b8aa8"},
	} {
		tokens, sign := provider(t, c.mode)
		got, err := tokens.Prove(sign(edDSA, later+`,"sub":`+c.claim))
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%s of %s is %s, want %s", c.mode, c.claim, got, c.want)
		}
	}
}

func TestTokensAsProvidersWriteThem(t *testing.T) {
	tokens, sign := provider(t, "")
	const alice = later + `,"sub":"alice","device":3`
	groups := strings.Join(slices.Repeat([]string{`"0e129f4c-1b9a-4f2e-8c3d-5a6b7c8d9e0f"`}, 220), ",")
	good := sign(edDSA, alice)
	for _, c := range []struct{ name, token, refusal string }{
		{"RFC 9864's name", sign(`"alg":"Ed25519"`, alice), ""},
		{"11 KB", sign(edDSA, alice+`,"groups":[`+groups+`]`), ""},
		{"the device as a string", sign(edDSA, later+`,"sub":"alice","device":"3"`), ""},
		{"the device as a float", sign(edDSA, later+`,"sub":"alice","device":3.0`), ""},
		{"milliseconds", sign(edDSA, `"exp":1900000000000,"sub":"alice"`), "not milliseconds"},
		{"Okta's org server", sign(edDSA+`,"typ":"application/okta-internal-at+jwt"`, alice), "its typ"},
		{"a slash, and no signature", "e30." + b64([]byte(`{"iss":"`+issuerName+`/"}`)) + ".", "malformed"},
		{"another issuer", "e30." + b64([]byte(`{"iss":"https://sts.example/"}`)) + ".", "its iss does not match"},
		{"opaque", "2YotnFZFEjr1zCsicMWpAA", "opaque"},
		{"str(bytes)", "b'" + good + "'", "Python"},
		{"jq without -r", `"` + good + `"`, "in quotes"},
		{"the scheme too", "Bearer " + good, `begins with "Bearer"`},
		{"from a file", good + "\n", "line break"},
	} {
		got, err := tokens.Verify(c.token)
		if c.refusal == "" && (err != nil || got.User != "alice" || got.Device != 3) || c.refusal != "" && (err == nil || !strings.Contains(err.Error(), c.refusal)) {
			t.Errorf("%s: %+v, %v", c.name, got, err)
		}
	}
}

// A provider signs tokens for all of a company's services.
func TestTokensForOtherServices(t *testing.T) {
	for _, row := range []struct {
		audience, claims string
		accepted         bool
	}{
		{"", ``, true},
		{"", `,"aud":"shop"`, false},
		{"", `,"aud":["shop"]`, false},
		{"", `,"azp":"shop"`, false},
		{"", `,"client_id":"shop"`, false},
		{"chat", `,"aud":"chat","azp":"web"`, true},
		{"chat", `,"aud":"shop"`, false},
		{"chat", `,"aud":"*"`, false},
		{AnyAudience, `,"aud":"shop","azp":"shop"`, true},
		{AnyAudience, ``, true},
	} {
		tokens, sign := provider(t, "")
		issuer := tokens.external.Load().Issuer
		issuer.Audience = row.audience
		if err := tokens.Update(&issuer, time.Hour); err != nil {
			t.Fatal(err)
		}
		if _, err := tokens.Prove(sign(edDSA, later+`,"sub":"alice"`+row.claims)); (err == nil) != row.accepted {
			t.Errorf("%+v: %v", row, err)
		}
	}
}
