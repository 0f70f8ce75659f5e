package auth

import (
	"slices"

	"golang.org/x/text/unicode/norm"
)

// Keyboards produce one password as different bytes: é as one code point or as two, letters
// in full width, a space that does not break. NFKC maps all of those to one form, in which
// new passwords are hashed.

// forms returns the forms in which a typed password may have been hashed: one for ASCII, and
// four at most. Release 0.1 hashed the bytes as typed. The forms do not depend on the stored hash,
// so the time taken says nothing about the hash.
func forms(password string) []string {
	all := []string{password}
	for _, form := range []norm.Form{norm.NFKC, norm.NFC, norm.NFD} {
		if other := form.String(password); !slices.Contains(all, other) {
			all = append(all, other)
		}
	}
	return all
}
