package target

import (
	"context"
	"crypto/ecdh"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"net/http"
)

// SetPushTarget gives the device with the token a Web Push target, whose notifications nobody can decrypt.
func (n *Node) SetPushTarget(ctx context.Context, token, endpoint string) error {
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		return fmt.Errorf("target: %w", err)
	}
	encode := base64.RawURLEncoding.EncodeToString
	keys := map[string]string{"p256dh": encode(key.PublicKey().Bytes()), "auth": encode([]byte(rand.Text()[:16]))}
	return n.as(token).do(ctx, http.MethodPut, "/v1/push", map[string]any{"webPush": map[string]any{"endpoint": endpoint, "keys": keys}}, nil)
}
