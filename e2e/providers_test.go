//go:build e2e

package e2e

import (
	"crypto/ed25519"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
)

// A token as large as Entra's, with a subject like Auth0's, works wherever a token is taken.
func TestLargeIssuerToken(t *testing.T) {
	t.Parallel()
	k := newKey(t, "k")
	s := startServer(t, append(newIssuer(t, k, k).flags(), "--issuer-user-id", "hash")...)
	token := func(device string) string {
		claims := fmt.Sprintf(`{"iss":"https://login.example.org","aud":"chat","sub":"samlp|acme|ann@acme.com","exp":%d,"groups":%q%s}`,
			time.Now().Add(time.Hour).Unix(), strings.Repeat("g", 12_000), device)
		text := b64([]byte(`{"alg":"Ed25519","kid":"k"}`)) + "." + b64([]byte(claims))
		return text + "." + b64(ed25519.Sign(k.private, []byte(text)))
	}
	const user = "h_0ddeb4896eb0dd498394f71109a8a340"
	proof, device := token(""), token(`,"device":1`)
	if status, out := s.rest("POST /v1/devices", proof, `{}`); status != 201 || out["user"] != user {
		t.Fatalf("in a header: %d %v", status, out)
	}
	if _, w, err := s.hello(device); err != nil || w.User != user {
		t.Errorf("in hello: %v %v", w, err)
	}
	conn, _, err := websocket.Dial(t.Context(), s.ws(), &websocket.DialOptions{HTTPHeader: http.Header{"Authorization": {"bearer " + device}}})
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
	if status, out := s.rest("DELETE /v1/users/"+user, device, `{"token":"`+proof+`"}`); status != 204 {
		t.Errorf("in a body: %d %v", status, out)
	}
}
