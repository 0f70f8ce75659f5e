package auth

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/strictjson"
)

var (
	errOldLogin = fmt.Errorf("its auth_time is more than %.0f minutes ago; log in at the identity provider again, "+
		"with prompt=login, and send the new token", limits.RecentLogin.Minutes())
	errLoginTime = errors.New("its auth_time is in the future, or is not in seconds since 1970; " +
		"ask the operator to check the identity provider's claim and both clocks")
)

// ProveRecent is Prove for an action that would ask for a password again. An issuer renews tokens
// without asking its user, so a token that has an auth_time must come from a recent login.
func (t *Tokens) ProveRecent(token string) (user string, err error) {
	if user, err = t.Prove(token); err != nil {
		return "", err
	}

	// Nothing else needs the claim, so the cache of verified tokens does not keep it.
	claims, err := strictjson.Object(payloadOf(token))
	if err != nil {
		return "", errClaims
	}
	i := slices.IndexFunc(claims, func(m strictjson.Member) bool { return m.Name == "auth_time" })
	if i < 0 || strictjson.IsNull(claims[i].Value) {
		return user, nil
	}
	login, err := date(bytes.Trim(claims[i].Value, `"`)) // also a number in quotes
	if err != nil {
		return "", errLoginTime
	}

	// After a clock jump Stamp is the later time, so an old login never passes as recent.
	switch age := t.cfg.Stamp().Sub(login.Time); {
	case age > limits.RecentLogin:
		return "", errOldLogin
	case age < -limits.RecentLogin:
		return "", errLoginTime
	}
	return user, nil
}
