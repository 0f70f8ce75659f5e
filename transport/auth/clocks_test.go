package auth

import (
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// After a clock jump of a day, a token that is valid by either time is accepted, and a new token is
// valid by both.
func TestTokensOfTwoClocks(t *testing.T) {
	early := &clock{now: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)}
	late := &clock{now: early.now.Add(24 * time.Hour)}
	o := newOutsider(t)
	tokens, err := NewTokens(TokensConfig{
		Cluster: "c1", Keys: &keyring{signing: "k1", keys: map[string]Key{"k1": key(t, "k1")}}, Now: early.Now, Stamp: late.Now,
		Issuer: &Issuer{Name: issuerName, Audience: "rookery", Keys: o},
	})
	if err != nil {
		t.Fatal(err)
	}
	own, expires, err := tokens.Issue("alice", 3, 0)
	if err != nil || !expires.Equal(late.now.Add(24*time.Hour)) {
		t.Errorf("issued until %v, %v", expires, err)
	}
	external := func(begins, ends time.Time) string {
		return mint(t, jwt.SigningMethodEdDSA, o.private["ed"], map[string]any{"kid": "ed"}, map[string]any{
			"iss": issuerName, "aud": "rookery", "sub": "alice", "device": 3, "nbf": begins.Unix(), "exp": ends.Unix(),
		})
	}
	for what, token := range map[string]string{
		"one's own":                 own,
		"of the earlier time alone": external(early.now.Add(-time.Minute), early.now.Add(time.Minute)),
		"of the later time alone":   external(late.now.Add(-time.Minute), late.now.Add(time.Minute)),
	} {
		for range 2 { // the second is cached
			if _, err := tokens.Verify(token); err != nil {
				t.Errorf("%s: %v", what, err)
			}
		}
	}
	for what, token := range map[string]string{
		"over by both":    external(early.now.Add(-time.Hour), early.now),
		"not yet by both": external(late.now.Add(time.Minute), late.now.Add(time.Hour)),
	} {
		if _, err := tokens.Verify(token); err == nil {
			t.Errorf("%s: taken", what)
		}
	}
}
