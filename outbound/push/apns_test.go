package push

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const (
	appleKeyID, appleTeam, appleTopic = "ABC123DEFG", "DEF123GHIJ", "org.example.chat"
	appleDevice                       = secret + "00fc13adff785122b4ad28809a3420982341241421348097878e577c99"
)

// apple is a double of APNs. It makes the checks that Apple documents, and gives Apple's answers.
type apple struct {
	*service
	key *ecdsa.PrivateKey

	token     string        // the provider token in use
	tokenSeen time.Time     // when it was first used
	ahead     time.Duration // of the sender's clock
	status    int           // and reason: the answer to a valid request, unless it is 0
	reason    string
	body      string // of the last valid request
}

func startApple(t *testing.T) *apple {
	a := &apple{key: must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))}
	a.service = startService(t, func(w http.ResponseWriter, r *http.Request) {
		if status, reason := a.check(r); status != 0 {
			w.WriteHeader(status)
			fmt.Fprintf(w, `{"reason":%q}`, reason)
		}
	})
	return a
}

func (a *apple) check(r *http.Request) (status int, reason string) {
	device, found := strings.CutPrefix(r.URL.Path, "/3/device/")
	token, authorized := strings.CutPrefix(r.Header.Get("authorization"), "bearer ")
	var claims jwt.RegisteredClaims
	parsed, err := jwt.ParseWithClaims(token, &claims, func(*jwt.Token) (any, error) { return a.key.Public(), nil },
		jwt.WithValidMethods([]string{"ES256"}), jwt.WithIssuer(appleTeam))
	now := a.now().Add(a.ahead)
	expiration, badExpiration := strconv.ParseInt(r.Header.Get("apns-expiration"), 10, 64)
	body := must(io.ReadAll(r.Body))
	switch {
	case r.ProtoMajor != 2:
		return 505, "not HTTP/2"
	case r.Method != http.MethodPost:
		return 405, "MethodNotAllowed"
	case !found:
		return 404, "BadPath"
	case !authorized:
		return 403, "MissingProviderToken"
	case err != nil || parsed.Header["kid"] != appleKeyID || claims.IssuedAt == nil:
		return 403, "InvalidProviderToken"
	case now.Sub(claims.IssuedAt.Time) > time.Hour:
		return 403, "ExpiredProviderToken"
	case token != a.token && now.Sub(a.tokenSeen) < 20*time.Minute:
		return 429, "TooManyProviderTokenUpdates"
	case r.Header.Get("apns-topic") == "":
		return 400, "MissingTopic"
	case r.Header.Get("apns-topic") != appleTopic:
		return 400, "DeviceTokenNotForTopic"
	case r.Header.Get("apns-push-type") != "alert":
		return 400, "InvalidPushType"
	case !slices.Contains([]string{"", "1", "5", "10"}, r.Header.Get("apns-priority")):
		return 400, "BadPriority"
	case badExpiration != nil || expiration < now.Unix():
		return 400, "BadExpirationDate"
	case device != appleDevice:
		return 400, "BadDeviceToken"
	case !json.Valid(body):
		return 400, "PayloadEmpty"
	case len(body) > 4096:
		return 413, "PayloadTooLarge"
	}
	if token != a.token {
		a.token, a.tokenSeen = token, now
	}
	a.body = string(body)
	return a.status, a.reason
}

func pkcs8(key any) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(key))})
}

// connect returns a sender for the double, after change has edited its settings.
func (a *apple) connect(change func(*APNsConfig)) *Sender {
	cfg := &APNsConfig{Key: must(ParseAPNsKey(pkcs8(a.key))), KeyID: appleKeyID, TeamID: appleTeam, Topic: appleTopic, URL: a.URL}
	change(cfg)
	return a.sender(Config{APNs: cfg})
}

func appleTarget(token string) *storepb.PushTarget {
	return &storepb.PushTarget{Service: &storepb.PushTarget_Apns{Apns: &storepb.ApnsTarget{Token: token}}}
}

func TestAPNsSendsAGenericAlert(t *testing.T) {
	a := startApple(t)
	sender := a.connect(func(*APNsConfig) {})
	call := message()
	call.Call = true
	for want, n := range map[string]Notification{
		`{"aps":{"alert":{"body":"New message","loc-key":"New message"},"badge":3,"mutable-content":1,"sound":"default","thread-id":"alice"},"rookery":` + messageJSON + `}`: message(),
		`"loc-key":"Incoming call"},"badge":3,"interruption-level":"time-sensitive"`:                                                                                         call,
	} {
		expect(t, "valid", sender.Send(t.Context(), appleTarget(appleDevice), n), Sent, 0)
		a.locked(func() {
			if !strings.Contains(a.body, want) {
				t.Errorf("got %s, want %s", a.body, want)
			}
		})
	}
	var unset apns // only its strings are compared
	if unset.baseURL(false) != "https://api.push.apple.com" || unset.baseURL(true) != "https://api.sandbox.push.apple.com" {
		t.Errorf("production is %s, sandbox is %s", unset.baseURL(false), unset.baseURL(true))
	}
}

// Apple refuses a provider token that is replaced too early or too late.
func TestAPNsTokenRenewal(t *testing.T) {
	a := startApple(t)
	sender := a.connect(func(*APNsConfig) {})
	send := func(what string, want Outcome) {
		t.Helper()
		expect(t, what, sender.Send(t.Context(), appleTarget(appleDevice), message()), want, 0)
	}
	for i := range 25 { // the last one makes a new token
		send(fmt.Sprint("after ", 5*i, " minutes"), Sent)
		a.advance(5 * time.Minute)
	}
	a.advance(20 * time.Minute)
	a.locked(func() { a.ahead = 40 * time.Minute })
	send("expired by Apple's clock", Sent)
	a.locked(func() { a.ahead = 2 * time.Hour })
	before := a.count()
	send("a new token is expired too", Refused)
	if n := a.count() - before; n != 1 {
		t.Errorf("%d requests: the token was replaced twice within 20 minutes", n)
	}
}

// A key can be limited to one environment, and Apple's reason does not say what is wrong.
func TestAPNsNamesTheKeysEnvironment(t *testing.T) {
	a := startApple(t)
	sender := a.connect(func(*APNsConfig) {})
	for reason, environment := range map[string]string{"BadEnvironmentKeyInToken": "sandbox", "BadEnvironmentKeyIdInToken": "production"} {
		a.locked(func() { a.status, a.reason = 403, reason })
		target := appleTarget(appleDevice)
		target.GetApns().Sandbox = environment == "sandbox"
		r := sender.Send(t.Context(), target, message())
		if expect(t, reason, r, Refused, 0); !strings.Contains(fmt.Sprint(r.Err), "push-apns-key-file is not valid for Apple's "+environment) {
			t.Errorf("%v does not name the cause", r.Err)
		}
	}
}

// Only a fault of the device's token drops the target. A mistake in the settings must not.
func TestAPNsErrors(t *testing.T) {
	a := startApple(t)
	for reason, change := range map[string]func(*APNsConfig){
		"DeviceTokenNotForTopic": func(c *APNsConfig) { c.Topic = "org.example.other" },
		"InvalidProviderToken":   func(c *APNsConfig) { c.KeyID = "0000000000" },
		"BadPath":                func(c *APNsConfig) { c.URL += "/relay" },
	} {
		r := a.connect(change).Send(t.Context(), appleTarget(appleDevice), message())
		if expect(t, reason, r, Refused, 0); !strings.Contains(fmt.Sprint(r.Err), reason) {
			t.Errorf("%v does not name %s", r.Err, reason)
		}
	}
	sender := a.connect(func(*APNsConfig) {})
	expect(t, "BadDeviceToken", sender.Send(t.Context(), appleTarget(secret), message()), Gone, 0)
	for _, c := range []struct {
		status int
		reason string
		want   Outcome
	}{
		{410, "Unregistered", Gone}, {410, "ExpiredToken", Gone}, {403, "Forbidden", Refused}, {400, "TopicDisallowed", Refused},
		{400, "IdleTimeout", Retry}, {429, "TooManyRequests", Retry}, {500, "InternalServerError", Retry}, {503, "Shutdown", Retry},
	} {
		a.locked(func() { a.status, a.reason = c.status, c.reason })
		expect(t, c.reason, sender.Send(t.Context(), appleTarget(appleDevice), message()), c.want, 0)
	}
	if err := sender.Outage(); !strings.Contains(fmt.Sprint(err), "Shutdown") {
		t.Errorf("after failures in a row, the outage is %v", err)
	}
	a.locked(func() { a.status, a.reason = http.StatusGone, "Unregistered" })
	if sender.Send(t.Context(), appleTarget(appleDevice), message()); sender.Outage() != nil {
		t.Error("a dead target counts as an outage")
	}
	expect(t, "not configured", a.sender(Config{}).Send(t.Context(), appleTarget(appleDevice), message()), Refused, 0)
	if _, err := ParseAPNsKey(pkcs8(must(ecdsa.GenerateKey(elliptic.P384(), rand.Reader)))); err == nil {
		t.Error("a key on another curve was accepted")
	}
}

// A badge must show no alert, not even in an app that takes every payload for a message.
func TestBadgeShowsNothing(t *testing.T) {
	a := startApple(t)
	sender, target, n := a.connect(func(*APNsConfig) {}), appleTarget(appleDevice), message()
	n.BadgeOnly, n.Badge = true, 0
	for _, want := range []string{`{"aps":{"badge":0}}`, `{"aps":{"badge":0},"rookery":{"type":"badge","user":"bob","device":2,"badge":0}}`} {
		expect(t, "badge", sender.Send(t.Context(), target, n), Sent, 0)
		a.locked(func() {
			if a.body != want {
				t.Errorf("got %s, want %s", a.body, want)
			}
		})
		target.Badges = true
	}
	if got := string(must(json.Marshal(fcmMessage("t", n, a.now())))); !strings.Contains(got, `"priority":"NORMAL"`) || !strings.Contains(got, `{"aps":{"badge":0}}`) {
		t.Errorf("FCM gets %s", got)
	}
}

// APNs keeps one notification for an iPhone that is offline, and that must be the alert.
func TestBadgeReplacesNoWaitingAlert(t *testing.T) {
	for _, c := range []struct{ badgeOnly, alertWaits, stored bool }{{true, true, false}, {true, false, true}, {false, true, true}} {
		now := time.Now()
		n := Notification{BadgeOnly: c.badgeOnly, AlertWaits: c.alertWaits, Expires: now.Add(time.Hour)}
		if got := apnsHeaders(n, now)["apns-expiration"]; (got != "0") != c.stored {
			t.Errorf("%+v: APNs gets the expiration %s", c, got)
		}
		if got := string(must(json.Marshal(fcmMessage("t", n, now)))); strings.Contains(got, `"apns-expiration":"0"`) == c.stored {
			t.Errorf("%+v: FCM gets %s", c, got)
		}
	}
}
