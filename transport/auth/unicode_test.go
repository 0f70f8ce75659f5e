package auth

import "testing"

const nfc, nfd, wide, ascii, noBreak = "caf\u00e9 noir", "cafe\u0301 noir", "ｃａｆｅ\u3000ｎｏｉｒ", "cafe noir", "cafe\u00a0noir"

// hashedAsTyped has hashes of the bytes as typed, which is how release 0.1 stored passwords.
var hashedAsTyped = map[string]string{
	nfc:     "$argon2id$v=19$m=8,t=1,p=1$H5Skzw0QZSEDsFYR8Vp8vA$koLsPMD6LNt6pnfDr0BZmsYUc5wT31Sc1I6hAXPx/+k",
	nfd:     "$argon2id$v=19$m=8,t=1,p=1$frhtLt3g8+PKBhOJsJ4L/A$UlZZuv5rytNicZwJMm1ZeS2+6KL1/46gLKA4qv21T5s",
	wide:    "$argon2id$v=19$m=8,t=1,p=1$TYi5++ldyjHpMP3Kkbmv4A$r3+zWKFVKwxmqXXdYZgLN3ScXv/6gUaBNYg8qBepVRY",
	ascii:   "$argon2id$v=19$m=8,t=1,p=1$WZ7l8+Fu+2h9eOxPYA4PjQ$tvNrwLiTgamcpne3ehWamfrmCCzr4OqeYijevgZKatk",
	noBreak: "$argon2id$v=19$m=8,t=1,p=1$qJ48f66dj5B5UCqpwN7cAg$1l/dpoXptlQZGEQ594gFD77YMxAI5SDcFjCC/w6AOAI",
}

// A password works from any keyboard, also if its hash is from before normalization.
func TestUnicodePasswords(t *testing.T) {
	p := passwords(t, PasswordsConfig{Params: cheap})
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
		fresh, err := p.Hash(t.Context(), home, c.set)
		if err != nil {
			t.Fatal(err)
		}
		for hash, want := range map[string]bool{hashedAsTyped[c.set]: c.asTyped, fresh: c.ifNormalized} {
			if got, err := p.Verify(t.Context(), home, hash, c.typed); got != want || err != nil {
				t.Errorf("set as %+q (normalized: %v), typed as %+q: %v, %v", c.set, hash == fresh, c.typed, got, err)
			}
		}
	}
}
