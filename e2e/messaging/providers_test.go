//go:build linux

package messaging

import (
	"crypto/ed25519"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/rookery-im/rookery/e2e/internal/harness"
)

// A token as large as Entra's, with a subject like Auth0's, works wherever a token is taken.
func TestLargeIssuerToken(t *testing.T) {
	t.Parallel()
	k := harness.NewIssuerKey(t, "k")
	s := harness.StartServer(t, append(harness.NewIssuer(t, k, k).Flags(), "--issuer-user-id", "hash")...)
	token := func(device string) string {
		claims := fmt.Sprintf(`{"iss":"https://login.example.org","aud":"chat","sub":"samlp|acme|ann@acme.com","exp":%d,"groups":%q%s}`,
			time.Now().Add(time.Hour).Unix(), strings.Repeat("g", 12_000), device)
		text := harness.Base64URL([]byte(`{"alg":"Ed25519","kid":"k"}`)) + "." + harness.Base64URL([]byte(claims))
		return text + "." + harness.Base64URL(ed25519.Sign(k.Private, []byte(text)))
	}
	const user = "h_0ddeb4896eb0dd498394f71109a8a340"
	proof, device := token(""), token(`,"device":1`)
	if status, out := s.REST("POST /v1/devices", proof, `{}`); status != 201 || out["user"] != user {
		t.Fatalf("in a header: %d %v", status, out)
	}
	if _, w, err := s.Hello(device); err != nil || w.User != user {
		t.Errorf("in hello: %v %v", w, err)
	}
	conn, _, err := websocket.Dial(t.Context(), s.WS(), &websocket.DialOptions{HTTPHeader: http.Header{"Authorization": {"bearer " + device}}})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.CloseNow()
	if err := conn.Write(t.Context(), websocket.MessageText, []byte(`{"hello":{}}`)); err != nil {
		t.Fatal(err)
	}
	if _, text, err := conn.Read(t.Context()); err != nil || !strings.Contains(string(text), user) {
		t.Errorf("in the upgrade request: %s %v", text, err)
	}
	if status, out := s.REST("DELETE /v1/users/"+user, device, `{"token":"`+proof+`"}`); status != 204 {
		t.Errorf("in a body: %d %v", status, out)
	}
}
