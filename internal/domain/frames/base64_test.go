package frames

import (
	"bytes"
	"encoding/base64"
	"regexp"
	"strings"
	"testing"

	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// Every platform's base64 gives the same payload, at every length of the last line.
func TestBase64Dialects(t *testing.T) {
	line := regexp.MustCompile(`.{1,76}`)
	for name, encode := range map[string]func([]byte) string{
		"Android": func(b []byte) string { return line.ReplaceAllString(base64.StdEncoding.EncodeToString(b), `$0\n`) },
		"MIME":    func(b []byte) string { return line.ReplaceAllString(base64.StdEncoding.EncodeToString(b), `$0\r\n`) },
		"URL-safe, unpadded, wrapped": func(b []byte) string {
			return line.ReplaceAllString(base64.RawURLEncoding.EncodeToString(b), `$0\n`)
		},
		"escaped by iOS and Gson": func(b []byte) string {
			return strings.NewReplacer("/", `\/`, "=", `\u003d`).Replace(base64.StdEncoding.EncodeToString(b)) + `\n`
		},
	} {
		for n := 1; n < 120; n++ {
			want := bytes.Repeat([]byte{0xff, 0xfb, 0xe0}, n)[:n]
			var s clientpb.Send
			text := `{"id":"a\nb","payload": "` + encode(want) + `","payloads":[{"payload":"` + encode(want) + `"}]}`
			if broken, err := UnmarshalJSON([]byte(text), &s, ""); broken != nil || err != nil {
				t.Fatalf("%s: %s: %v, %v", name, text, broken, err)
			}
			if !bytes.Equal(s.GetPayload(), want) || !bytes.Equal(s.GetPayloads()[0].GetPayload(), want) || s.GetId() != "a\nb" {
				t.Fatalf("%s: %s is read as %v", name, text, &s)
			}
		}
	}
}
