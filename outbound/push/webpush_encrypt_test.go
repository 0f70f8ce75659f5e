package push

import (
	"bytes"
	"crypto/ecdh"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/base64"
	"testing"
	"time"

	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// The values are those of RFC 8291, appendix A.
func TestSealMatchesTheRFC(t *testing.T) {
	decode := func(text string) []byte { return must(base64.RawURLEncoding.DecodeString(text)) }
	to := &storepb.WebPushTarget{
		P256Dh: decode("BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4"), Auth: decode("BTBZMqHH6r4Tts7J_aSIgg"),
	}
	own := must(ecdh.P256().NewPrivateKey(decode("yfWPiYE-n46HLnH0KqZOF1fJJU3MYrct3AELtAQ-oRw")))
	salt, text := decode("DGv6ra1nlYgDCS1FRnbzlw"), []byte("When I grow up, I want to be a watermelon")
	record := decode("8pfeW0KbunFT06SuDKoJH9Ql87S1QUrdirN6GcG7sFz1y1sqLgVi1VhjVkHsUoEsbI_0LpXMuGvnzQ")

	const size = 144 // without padding
	want := bytes.Join([][]byte{salt, {0, 0, 0, size, 65}, own.PublicKey().Bytes(), record}, nil)
	if got, err := seal(text, to, own, salt, size); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%x, %v; want %x", got, err, want)
	}
	if _, err := seal(text, to, own, salt, size-1); err == nil {
		t.Error("a message that does not fit was sealed")
	}

	one, other := must(encrypt(text, to)), must(encrypt(text, to))
	if bytes.Equal(one[:saltBytes], other[:saltBytes]) || bytes.Equal(one[21:86], other[21:86]) {
		t.Error("two messages share a salt or a key")
	}
}

// A signature costs about as much as the encryption, so only the first request to a service may make one.
func TestWebPushSignsOnlyOnce(t *testing.T) {
	w := newWebPush(Config{Now: time.Now})
	key, target := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)), webTarget("https://push.example.org/a").GetWebPush()
	first := must(w.request(t.Context(), key, target, message()))
	second := must(w.request(t.Context(), nil, target, message())) // nothing can be signed without a key
	if header := first.Header.Get("Authorization"); header == "" || header != second.Header.Get("Authorization") {
		t.Errorf("%v, then %v", first.Header, second.Header)
	}
}
