//go:build linux

package harness

import (
	"fmt"
	"slices"
	"strings"
)

// WireVault has the fields of a vault's requests and responses.
type WireVault struct {
	Header  []byte   `json:"header"`
	Media   []string `json:"media"`
	Version uint64   `json:"version,string"`
	Missing []string `json:"missing,omitempty"`
}

// VaultBody returns the body of a request that stores a vault.
func VaultBody(version uint64, media ...string) string {
	return JSON(WireVault{Header: []byte("header"), Media: media, Version: version})
}

// PutVault stores a vault that lists these media ids.
func (c MediaClient) PutVault(version uint64, media ...string) (v WireVault) {
	c.T.Helper()
	c.Decode(200, "PUT", "/v1/vault", VaultBody(version, media...), &v)
	return v
}

// ExpectVault checks the version and the media ids of the stored vault.
func (c MediaClient) ExpectVault(version uint64, media ...string) {
	c.T.Helper()
	var v WireVault
	if c.Decode(200, "GET", "/v1/vault", "", &v); v.Version != version || string(v.Header) != "header" || !slices.Equal(v.Media, media) {
		c.T.Fatalf("the vault has version %d, %q and %d ids; want version %d and %d ids", v.Version, v.Header, len(v.Media), version, len(media))
	}
}

// AbsentMedia returns well-formed ids that no upload has.
func AbsentMedia(n int) []string {
	ids := make([]string, n)
	for i := range ids {
		letters := strings.Map(func(r rune) rune { return 'a' + r - '0' }, fmt.Sprintf("%024d", i))
		ids[i] = "m_" + letters + letters
	}
	return ids
}
