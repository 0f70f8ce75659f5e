package push

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"golang.org/x/oauth2"
	oauthjwt "golang.org/x/oauth2/jwt"

	"github.com/rookery-im/rookery/outbound/callout"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const (
	fcmURL   = "https://fcm.googleapis.com"
	fcmScope = "https://www.googleapis.com/auth/firebase.messaging"
	// fcmQuotaDelay is what Google asks for after a 429 without Retry-After.
	fcmQuotaDelay = time.Minute
	// fcmTokenMargin is how long before its expiry an access token is replaced.
	fcmTokenMargin = 5 * time.Minute
)

// FCMConfig identifies a Firebase project to Google.
type FCMConfig struct {
	Account ServiceAccount
	// URL, unless it is empty, replaces Google's address.
	URL string
}

// ServiceAccount is the key file of a Google service account.
type ServiceAccount struct {
	Type         string `json:"type"`
	ProjectID    string `json:"project_id"`
	PrivateKeyID string `json:"private_key_id"`
	PrivateKey   string `json:"private_key"`
	ClientEmail  string `json:"client_email"`
	TokenURI     string `json:"token_uri"`
}

// ParseServiceAccount reads a key file. Its errors never quote the content.
func ParseServiceAccount(data []byte) (ServiceAccount, error) {
	var a ServiceAccount
	if json.Unmarshal(data, &a) != nil || a.Type != "service_account" || a.ProjectID == "" || a.ClientEmail == "" {
		return ServiceAccount{}, errors.New("is not the JSON key of a service account; the app's google-services.json and legacy server keys do not work")
	}
	if _, err := jwt.ParseRSAPrivateKeyFromPEM([]byte(a.PrivateKey)); err != nil {
		return ServiceAccount{}, errors.New("has a private_key that is not an RSA key in PEM")
	}
	if _, err := callout.Parse(a.TokenURI); err != nil {
		return ServiceAccount{}, fmt.Errorf("has a bad token_uri: %w", err)
	}
	return a, nil
}

// fcm sends by the HTTP v1 API of Firebase Cloud Messaging.
type fcm struct {
	url    string
	login  oauthjwt.Config
	client *http.Client
	now    func() time.Time
	// token holds one value. A goroutine takes it out while it renews it, and the others can give up waiting.
	token chan cachedToken
}

func newFCM(cfg Config) *fcm {
	a := cfg.FCM.Account
	f := &fcm{
		url:   cmp.Or(strings.TrimSuffix(cfg.FCM.URL, "/"), fcmURL) + "/v1/projects/" + url.PathEscape(a.ProjectID) + "/messages:send",
		login: oauthjwt.Config{Email: a.ClientEmail, PrivateKey: []byte(a.PrivateKey), PrivateKeyID: a.PrivateKeyID, Scopes: []string{fcmScope}, TokenURL: a.TokenURI},
		now:   cfg.Now, token: make(chan cachedToken, 1),
	}
	f.client, _ = newClient(cfg)
	f.token <- cachedToken{}
	return f
}

// installationID matches a Firebase installation id, which replaces the much longer registration token.
var installationID = regexp.MustCompile(`^[\w-]{22}$`)

// fcmAddressField returns the field of a message that takes what an app has registered.
func fcmAddressField(token string) string {
	if installationID.MatchString(token) {
		return "fid"
	}
	return "token"
}

// fcmMessage is a data message, which the Android app shows itself. Only high priority wakes a
// device from Doze. It has no collapse key, because FCM throttles messages with one.
func fcmMessage(token string, n Notification, now time.Time) map[string]any {
	data, _ := json.Marshal(n.payload()) // strings and numbers always encode
	priority := "HIGH"
	if n.BadgeOnly { // Android lowers the priority for an app whose urgent messages show nothing
		priority = "NORMAL"
	}
	return map[string]any{"message": map[string]any{
		fcmAddressField(token): token,

		"data":    map[string]string{"rookery": string(data)},
		"android": map[string]string{"priority": priority, "ttl": fmt.Sprintf("%ds", n.timeToLive(now))},
		"apns":    map[string]any{"headers": apnsHeaders(n, now), "payload": map[string]any{"aps": aps(n)}},
	}}
}

func (f *fcm) send(ctx context.Context, target *storepb.FcmTarget, n Notification) Result {
	token, err := f.accessToken(ctx)
	if err != nil {
		r := f.loginFailure(err)
		r.Err = fmt.Errorf("get an access token: %w", r.Err)
		return r
	}
	response, err := postJSON(ctx, f.client, f.url, map[string]string{"Authorization": "Bearer " + token}, fcmMessage(target.GetToken(), n, f.now()))
	if err != nil {
		return unanswered(err)
	}
	a := readAnswer(response, f.now())
	code, badToken := fcmError(a.body)
	r := a.result(code)
	switch {
	case code == "UNREGISTERED", badToken:
		// A plain 404 and SENDER_ID_MISMATCH are left out, because the key of another project would drop every target.
		r.Outcome = Gone
	case a.status == http.StatusTooManyRequests:
		r.RetryAfter = cmp.Or(r.RetryAfter, fcmQuotaDelay)
	case a.status == http.StatusUnauthorized && code != "THIRD_PARTY_AUTH_ERROR": // that one is about the project's APNs key
		f.forget(ctx, token)
		r.renewed = true
	}
	return r
}

// fcmError returns the most specific code of an error answer, and whether it blames the device's token or id.
func fcmError(body []byte) (code string, badToken bool) {
	var e struct {
		Error struct {
			Status, Message string
			Details         []struct {
				ErrorCode       string
				FieldViolations []struct{ Field string }
			}
		}
	}
	_ = json.Unmarshal(body, &e) // a 502 is HTML, and then the status decides
	code, badToken = e.Error.Status, strings.Contains(e.Error.Message, "not a valid FCM registration token")
	for _, d := range e.Error.Details {
		code = cmp.Or(d.ErrorCode, code)
		for _, v := range d.FieldViolations {
			badToken = badToken || v.Field == "message.token" || v.Field == "message.fid"
		}
	}
	return code, badToken && code == "INVALID_ARGUMENT"
}

// accessToken returns the OAuth token, and gets a new one when that is about to expire.
func (f *fcm) accessToken(ctx context.Context) (string, error) {
	var t cachedToken
	select {
	case t = <-f.token:
	case <-ctx.Done():
		return "", ctx.Err()
	}
	defer func() { f.token <- t }()
	if t.usable(f.now()) {
		return t.text, nil
	}
	client, transport := *f.client, &loginTransport{ctx: ctx, next: f.client.Transport}
	client.Transport = transport
	fresh, err := f.login.TokenSource(context.WithValue(ctx, oauth2.HTTPClient, &client)).Token()
	if err != nil {
		return "", cmp.Or(transport.err, err)
	}
	t = cachedToken{fresh.AccessToken, f.now().Add(time.Until(fresh.Expiry)).Add(-fcmTokenMargin)}
	return t.text, nil
}

// forget discards an access token that FCM has refused, unless it was replaced meanwhile.
func (f *fcm) forget(ctx context.Context, refused string) {
	select {
	case t := <-f.token:
		if t.text == refused {
			t = cachedToken{}
		}
		f.token <- t
	case <-ctx.Done():
	}
}

func (f *fcm) loginFailure(err error) Result {
	refusal, ok := errors.AsType[*oauth2.RetrieveError](err)
	if !ok {
		return unanswered(err)
	}
	var body struct{ Error string }
	_ = json.Unmarshal(refusal.Body, &body) // without a code the status decides
	return answer{status: refusal.Response.StatusCode, retryAfter: retryAfter(refusal.Response, f.now())}.result(body.Error)
}

// loginTransport is the transport for package oauth2. That package makes its request without a context
// and keeps only the text of an error, so loginTransport adds the context and saves the error.
type loginTransport struct {
	ctx  context.Context
	next http.RoundTripper
	err  error // the error of the last request
}

func (l *loginTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := l.next.RoundTrip(r.WithContext(l.ctx))
	l.err = err
	return response, err
}
