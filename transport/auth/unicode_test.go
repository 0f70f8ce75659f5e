package auth

import "testing"

// A password works from any keyboard. Until every node can verify a normalized hash, new hashes
// are of the bytes as typed.
func TestUnicodePasswords(t *testing.T) {
	const nfc, nfd, wide, ascii, noBreak = "caf\u00e9 noir", "cafe\u0301 noir", "ｃａｆｅ\u3000ｎｏｉｒ", "cafe noir", "cafe\u00a0noir"
	for _, c := range []struct {
		set, typed            string
		asTyped, ifNormalized bool
	}{
		{nfc, nfd, true, true},
		{nfd, nfc, true, true},
		{wide, wide, true, true},
		{ascii, wide, true, true},
		{ascii, noBreak, true, true},
		{wide, ascii, false, true},
		{noBreak, wide, false, true},
		{nfc, ascii, false, false},
		{ascii, nfd, false, false},
		{ascii, ascii + " ", false, false},
	} {
		for normalize, want := range map[bool]bool{false: c.asTyped, true: c.ifNormalized} {
			now := normalize
			p := passwords(t, PasswordsConfig{Params: cheap, Normalize: func() bool { return now }})
			hash, err := p.Hash(t.Context(), home, c.set)
			if err != nil {
				t.Fatal(err)
			}
			now = true
			if got, err := p.Verify(t.Context(), home, hash, c.typed); got != want || err != nil {
				t.Errorf("set as %+q (normalized: %v), typed as %+q: %v, %v", c.set, normalize, c.typed, got, err)
			}
		}
	}
}
