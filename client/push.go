package client

import (
	"context"
	"net/http"
)

// PushTarget is where a device gets its push notifications. Exactly one of WebPush, APNs and
// FCM must be set.
type PushTarget struct {
	WebPush *WebPushTarget `json:"webPush,omitempty"`
	APNs    *APNsTarget    `json:"apns,omitempty"`
	FCM     *FCMTarget     `json:"fcm,omitempty"`
	// Shared lets other accounts keep this token, for an app that is logged in to several.
	// Otherwise the newest registration takes it.
	Shared bool `json:"shared,omitempty"`
	// Badges asks for notifications of type "badge", which the app must not show as a message.
	Badges bool `json:"badges,omitempty"`
}

// WebPushTarget is a Web Push or UnifiedPush subscription. A browser's PushSubscription
// decodes into it from JSON.
type WebPushTarget struct {
	Endpoint string      `json:"endpoint"`
	Keys     WebPushKeys `json:"keys"`
}

// WebPushKeys are a subscription's public key and authentication secret, in base64url.
type WebPushKeys struct {
	P256DH string `json:"p256dh"`
	Auth   string `json:"auth"`
}

// APNsTarget is an app's installation on an Apple device.
type APNsTarget struct {
	// Token is the device token in hexadecimal.
	Token string `json:"token"`
	// Sandbox must be set for a development build of the app.
	Sandbox bool `json:"sandbox,omitempty"`
}

// FCMTarget is an app's registration with Firebase Cloud Messaging. Token is its installation id, or a registration token.
type FCMTarget struct {
	Token string `json:"token"`
}

// VAPIDKey returns the server's public key in base64url. A Web Push subscription must be made
// with it.
func (c *Client) VAPIDKey(ctx context.Context) (string, error) {
	var out struct {
		PublicKey string `json:"publicKey"`
	}
	err := c.call(ctx, "VAPID key", http.MethodGet, "/v1/push/vapid", nil, &out)
	return out.PublicKey, err
}

// SetPushTarget replaces this device's push target. Call it at every start of the app: tokens
// change, and the server drops a target that its service reports as dead. It returns
// ErrFailedPrecondition if the operator has not set up the service.
func (c *Client) SetPushTarget(ctx context.Context, target PushTarget) error {
	return c.call(ctx, "set push target", http.MethodPut, "/v1/push", target, nil)
}

// DeletePushTarget stops push notifications to this device.
func (c *Client) DeletePushTarget(ctx context.Context) error {
	return c.call(ctx, "delete push target", http.MethodDelete, "/v1/push", nil, nil)
}
