package push

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"

	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const (
	apnsProductionURL = "https://api.push.apple.com"
	apnsSandboxURL    = "https://api.sandbox.push.apple.com"
	// Apple refuses a provider token that is an hour old, and a new one within 20 minutes of the last.
	apnsTokenMinAge = 20 * time.Minute
	apnsTokenMaxAge = 40 * time.Minute
)

// APNsConfig identifies an app to Apple.
type APNsConfig struct {
	Key           *ecdsa.PrivateKey // from ParseAPNsKey
	KeyID, TeamID string
	// Topic is the app's bundle id.
	Topic string
	// URL, unless it is empty, replaces both of Apple's addresses.
	URL string
}

// ParseAPNsKey reads the text of a .p8 file.
func ParseAPNsKey(pem []byte) (*ecdsa.PrivateKey, error) {
	key, err := jwt.ParseECPrivateKeyFromPEM(pem)
	if err != nil || key.Curve != elliptic.P256() {
		return nil, errors.New("is not the .p8 file of an APNs key (P-256); certificates are not supported")
	}
	return key, nil
}

// apns sends by Apple's provider API, with token authentication.
type apns struct {
	APNsConfig
	client *http.Client
	now    func() time.Time

	mu     sync.Mutex
	token  string
	issued time.Time // without a monotonic reading
	forced time.Time // when a token was last discarded before its time
}

func newAPNs(cfg Config) *apns {
	client, transport := newClient(cfg)
	transport.Protocols = new(http.Protocols) // APNs speaks only HTTP/2
	transport.Protocols.SetHTTP2(true)
	transport.Protocols.SetUnencryptedHTTP2(true)
	transport.IdleConnTimeout = 0 // Apple asks providers to keep their connections
	return &apns{APNsConfig: *cfg.APNs, client: client, now: cfg.Now}
}

func (p *apns) baseURL(sandbox bool) string {
	apple := apnsProductionURL
	if sandbox {
		apple = apnsSandboxURL
	}
	return cmp.Or(strings.TrimSuffix(p.URL, "/"), apple)
}

func apnsEnvironment(sandbox bool) string {
	if sandbox {
		return "Apple's sandbox environment"
	}
	return "Apple's production environment"
}

// apnsHeaders and aps describe a generic alert that the app's notification service extension
// can rewrite. A silent notification would not do: Apple delivers only a few of those an hour.
func apnsHeaders(n Notification, now time.Time) map[string]string {
	priority := "10"
	if n.BadgeOnly { // its type is alert too, as for anything that the user can see
		priority = "5"
	}
	expiration := now.Unix() + n.timeToLive(now)
	if n.BadgeOnly && n.AlertWaits {
		// For a device that is offline, APNs stores only the app's latest notification. It does
		// not store one that expires at 0, so the alert stays.
		expiration = 0
	}
	return map[string]string{"apns-push-type": "alert", "apns-priority": priority, "apns-expiration": strconv.FormatInt(expiration, 10)}
}

func aps(n Notification) map[string]any {
	if n.BadgeOnly {
		return map[string]any{"badge": n.Badge}
	}
	text := "New message"
	if n.Call {
		text = "Incoming call"
	}
	m := map[string]any{
		"alert": map[string]string{"body": text, "loc-key": text}, "badge": n.Badge, "sound": "default", "mutable-content": 1, "thread-id": n.Conversation,
	}
	if n.Call || n.Urgent {
		m["interruption-level"] = "time-sensitive"
	}
	return m
}

func (p *apns) send(ctx context.Context, target *storepb.PushTarget, n Notification) Result {
	token, err := p.providerToken()
	if err != nil {
		return Result{Outcome: Refused, Err: fmt.Errorf("sign the provider token: %w", err)}
	}
	headers := apnsHeaders(n, p.now())
	headers["apns-topic"], headers["authorization"] = p.Topic, "bearer "+token
	address := p.baseURL(target.GetApns().GetSandbox()) + "/3/device/" + url.PathEscape(target.GetApns().GetToken())
	message := map[string]any{"aps": aps(n)}
	if !n.BadgeOnly || target.GetBadges() { // an app that has not asked would take it for a message
		message["rookery"] = n.payload()
	}
	response, err := postJSON(ctx, p.client, address, headers, message)
	if err != nil {
		return unanswered(err)
	}
	a := readAnswer(response, p.now())
	var body struct{ Reason string }
	_ = json.Unmarshal(a.body, &body) // without a reason the status decides
	r := a.result(body.Reason)
	switch {
	case a.status == http.StatusGone, body.Reason == "BadDeviceToken":
		// DeviceTokenNotForTopic is left out, because a wrong push-apns-topic would drop every target.
		r.Outcome = Gone
	case body.Reason == "IdleTimeout":
		r.Outcome = Retry
	case body.Reason == "BadEnvironmentKeyInToken", body.Reason == "BadEnvironmentKeyIdInToken": // Apple uses both spellings
		r.Err = fmt.Errorf("%w; the key in push-apns-key-file is not valid for %s, which this device uses", r.Err, apnsEnvironment(target.GetApns().GetSandbox()))
	case body.Reason == "ExpiredProviderToken":
		r.renewed, r.Err = p.forget(token), fmt.Errorf("%w; check this node's clock", r.Err)
	}
	return r
}

// forget discards a token that Apple calls expired, and reports whether the next request gets another.
// With a wrong clock every token is expired, so it discards only one in apnsTokenMinAge.
func (p *apns) forget(refused string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now := p.now().Round(0); p.token == refused && now.Sub(p.forced).Abs() >= apnsTokenMinAge {
		p.token, p.forced = "", now
	}
	return p.token != refused
}

// providerToken returns the current token, or a new one if that is old.
func (p *apns) providerToken() (string, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.now().Round(0)
	if p.token == "" || now.Sub(p.issued).Abs() >= apnsTokenMaxAge { // the clock may have been set back
		t := jwt.NewWithClaims(jwt.SigningMethodES256, jwt.MapClaims{"iss": p.TeamID, "iat": now.Unix()})
		t.Header["kid"] = p.KeyID
		text, err := t.SignedString(p.Key)
		if err != nil {
			return "", err
		}
		p.token, p.issued = text, now
	}
	return p.token, nil
}
