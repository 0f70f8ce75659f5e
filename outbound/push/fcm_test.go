package push

import (
	"crypto/rand"
	"crypto/rsa"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const googleAccount, googleDevice = "push@chat.iam.example.org", "dQw4:APA91b-" + secret

var googleKey = sync.OnceValue(func() *rsa.PrivateKey { return must(rsa.GenerateKey(rand.Reader, 1024)) })

// google is a double of FCM and its OAuth server. It makes the checks that Google documents, and gives Google's answers.
type google struct {
	*service
	logins     int
	tokens     map[string]time.Time // their expiry
	status     int                  // and body: the answer to a valid message, unless it is 0
	body       string
	retryAfter string
	data       map[string]string // of the last valid message
}

func startGoogle(t *testing.T) *google {
	g := &google{tokens: map[string]time.Time{}}
	g.service = startService(t, func(w http.ResponseWriter, r *http.Request) {
		status, body := 404, googleError("NOT_FOUND", "")
		switch r.Method + " " + r.URL.Path {
		case "POST /token":
			status, body = g.login(r)
		case "POST /v1/projects/chat/messages:send":
			status, body = g.send(r)
		}
		w.Header().Set("Retry-After", g.retryAfter)
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	})
	return g
}

func googleError(status, detail string) string {
	return fmt.Sprintf(`{"error":{"message":"See the details.","status":%q,"details":[%s]}}`, status, detail)
}

func fcmCode(code string) string {
	return fmt.Sprintf(`{"@type":"type.googleapis.com/google.firebase.fcm.v1.FcmError","errorCode":%q}`, code)
}

func badField(field string) (int, string) {
	return 400, googleError("INVALID_ARGUMENT", fmt.Sprintf(`{"@type":"type.googleapis.com/google.rpc.BadRequest","fieldViolations":[{"field":%q}]}`, field))
}

func (g *google) login(r *http.Request) (int, string) {
	var claims struct {
		jwt.RegisteredClaims
		Scope string
	}
	_, err := jwt.ParseWithClaims(r.PostFormValue("assertion"), &claims, func(*jwt.Token) (any, error) { return googleKey().Public(), nil },
		jwt.WithValidMethods([]string{"RS256"}), jwt.WithIssuer(googleAccount), jwt.WithAudience(g.URL+"/token"), jwt.WithExpirationRequired(), jwt.WithIssuedAt())
	switch {
	case r.PostFormValue("grant_type") != "urn:ietf:params:oauth:grant-type:jwt-bearer":
		return 400, `{"error":"unsupported_grant_type"}`
	case err != nil || claims.ExpiresAt.Sub(claims.IssuedAt.Time) > time.Hour:
		return 400, `{"error":"invalid_grant"}`
	case claims.Scope != "https://www.googleapis.com/auth/firebase.messaging":
		return 400, `{"error":"invalid_scope"}`
	}
	g.logins++
	token := fmt.Sprint(secret, g.logins)
	g.tokens["Bearer "+token] = g.now().Add(time.Hour)
	return 200, fmt.Sprintf(`{"access_token":%q,"expires_in":3599,"token_type":"Bearer"}`, token)
}

func (g *google) send(r *http.Request) (int, string) {
	if g.now().After(g.tokens[r.Header.Get("Authorization")]) {
		return 401, googleError("UNAUTHENTICATED", "")
	}
	var body struct {
		Message struct {
			Token, FID string
			Data       map[string]string
			Android    struct{ Priority, TTL string }
			APNs       struct {
				Headers map[string]string
				Payload map[string]any
			}
		}
	}
	decoder := json.NewDecoder(r.Body)
	decoder.DisallowUnknownFields()
	if decoder.Decode(&body) != nil || r.Header.Get("Content-Type") != "application/json" {
		return badField("message")
	}
	m, size := body.Message, 0
	for key, value := range m.Data {
		if size += len(key) + len(value); size > 4096 || regexp.MustCompile(`^(from$|message_type$|gcm|google)`).MatchString(key) {
			return badField("message.data")
		}
	}
	switch ttl, err := time.ParseDuration(m.Android.TTL); {
	case err != nil || !regexp.MustCompile(`^\d+s$`).MatchString(m.Android.TTL) || ttl > 2_419_200*time.Second:
		return badField("message.android.ttl")
	case !slices.Contains([]string{"NORMAL", "HIGH"}, m.Android.Priority):
		return badField("message.android.priority")
	case m.FID != "" && (m.FID != googleInstallation || m.Token != ""):
		return badField("message.fid")
	case m.FID == "" && m.Token != googleDevice:
		return badField("message.token")
	case g.status != 0:
		return g.status, g.body
	}
	g.data = m.Data
	return 200, `{"name":"projects/chat/messages/1"}`
}

func (g *google) keyFile(project, email string) []byte {
	return must(json.Marshal(map[string]string{
		"type": "service_account", "project_id": project, "private_key_id": "1", "private_key": string(pkcs8(googleKey())),
		"client_email": email, "token_uri": g.URL + "/token", "universe_domain": "example.org",
	}))
}

func (g *google) connect(project, email string) *Sender {
	return g.sender(Config{FCM: &FCMConfig{Account: must(ParseServiceAccount(g.keyFile(project, email))), URL: g.URL}})
}

func googleTarget(token string) *storepb.PushTarget {
	return &storepb.PushTarget{Service: &storepb.PushTarget_Fcm{Fcm: &storepb.FcmTarget{Token: token}}}
}

const googleInstallation = "cA1b-2C3d_4E5f6G7h8I9j"

// Google takes an installation id in the deprecated field for tokens only during a transition.
func TestFCMAddressesAnInstallation(t *testing.T) {
	sender := startGoogle(t).connect("chat", googleAccount)
	expect(t, "a known id", sender.Send(t.Context(), googleTarget(googleInstallation), message()), Sent, 0)
	expect(t, "a bad id", sender.Send(t.Context(), googleTarget(strings.ToUpper(googleInstallation)), message()), Gone, 0)
}

// Concurrent sends share one access token, which is replaced before it expires and after it was refused.
func TestFCMAccessToken(t *testing.T) {
	g := startGoogle(t)
	sender := g.connect("chat", googleAccount)
	send := func(want Outcome, logins int) {
		t.Helper()
		expect(t, fmt.Sprint("login ", logins), sender.Send(t.Context(), googleTarget(googleDevice), message()), want, 0)
		g.locked(func() {
			if g.logins != logins || want == Sent && g.data["rookery"] != messageJSON {
				t.Errorf("%d logins, want %d; data %v", g.logins, logins, g.data)
			}
		})
	}
	var sends sync.WaitGroup
	for range 8 {
		sends.Go(func() { send(Sent, 1) })
	}
	sends.Wait()
	g.advance(61 * time.Minute)
	send(Sent, 2)
	g.locked(func() { clear(g.tokens) })
	send(Sent, 3)
	g.locked(func() { g.status, g.body = 401, googleError("UNAUTHENTICATED", "") })
	send(Refused, 4)
}

// Only a fault of the device's token drops the target. A mistake in the settings must not.
func TestFCMErrors(t *testing.T) {
	g := startGoogle(t)
	expect(t, "another project", g.connect("other", googleAccount).Send(t.Context(), googleTarget(googleDevice), message()), Refused, 0)
	r := g.connect("chat", "deleted@example.org").Send(t.Context(), googleTarget(googleDevice), message())
	if expect(t, "another account", r, Refused, 0); !strings.Contains(fmt.Sprint(r.Err), "invalid_grant") {
		t.Errorf("%v does not name the cause", r.Err)
	}
	sender := g.connect("chat", googleAccount)
	expect(t, "malformed token", sender.Send(t.Context(), googleTarget(secret), message()), Gone, 0)
	for _, c := range []struct {
		status           int
		body, retryAfter string
		want             Outcome
		after            time.Duration
	}{
		{404, googleError("NOT_FOUND", fcmCode("UNREGISTERED")), "", Gone, 0},
		{400, `{"error":{"message":"The registration token is not a valid FCM registration token","status":"INVALID_ARGUMENT"}}`, "", Gone, 0},
		{400, googleError("INVALID_ARGUMENT", fcmCode("INVALID_ARGUMENT")), "", Refused, 0},
		{401, googleError("UNAUTHENTICATED", fcmCode("THIRD_PARTY_AUTH_ERROR")), "", Refused, 0},
		{403, googleError("PERMISSION_DENIED", fcmCode("SENDER_ID_MISMATCH")), "", Refused, 0},
		{429, googleError("RESOURCE_EXHAUSTED", fcmCode("QUOTA_EXCEEDED")), "", Retry, time.Minute},
		{429, googleError("RESOURCE_EXHAUSTED", fcmCode("QUOTA_EXCEEDED")), "90", Retry, 90 * time.Second},
		{500, googleError("INTERNAL", fcmCode("INTERNAL")), "", Retry, 0},
		{502, "<html>", "", Retry, 0},
		{503, googleError("UNAVAILABLE", fcmCode("UNAVAILABLE")), "5", Retry, 5 * time.Second},
	} {
		g.locked(func() { g.status, g.body, g.retryAfter = c.status, c.body, c.retryAfter })
		expect(t, c.body, sender.Send(t.Context(), googleTarget(googleDevice), message()), c.want, c.after)
	}
	valid := string(g.keyFile("chat", googleAccount))
	for _, file := range []string{`{"project_info":{}}`, "AAAA:legacy", strings.Replace(valid, "BEGIN", "", 1), strings.Replace(valid, "https:", "ftp:", 1)} {
		if _, err := ParseServiceAccount([]byte(file)); err == nil {
			t.Errorf("accepted %.40s", file)
		}
	}
}
