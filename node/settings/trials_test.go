package settings

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// imitateServices answers /status/N with that status, is an issuer at /id, and has the buckets writable, readonly and undeletable.
func imitateServices(t *testing.T) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		first, rest, _ := strings.Cut(r.URL.Path[1:], "/")
		switch {
		case first == "status":
			status, _ := strconv.Atoi(rest)
			w.Header().Set("Location", "/status/200")
			w.WriteHeader(status)
		case first == "id":
			fmt.Fprintf(w, `{"issuer":"http://%s/id","token_endpoint":"http://%[1]s/token"}`, r.Host)
		case first != "writable" && first != "readonly" && first != "undeletable":
			http.NotFound(w, r)
		case r.Method == http.MethodGet:
			fmt.Fprint(w, "<ListBucketResult></ListBucketResult>")
		case first == "readonly", first == "undeletable" && r.Method == http.MethodDelete:
			w.WriteHeader(http.StatusForbidden)
			fmt.Fprint(w, "<Error><Code>AccessDenied</Code></Error>")
		case r.Method == http.MethodDelete:
			w.WriteHeader(http.StatusNoContent)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// A changed address must pass exactly if the node could use it, whatever the role of the node that is asked.
func TestAChangedServiceIsTried(t *testing.T) {
	url, secret := imitateServices(t), filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("whsec_"+strings.Repeat("abcd", 8)), 0o600); err != nil {
		t.Fatal(err)
	}
	// The clients for https and loopback refuse this spelling, as they refuse a private network.
	notLoopback := strings.Replace(url, "127.0.0.1", "LocalHost", 1)

	signing := func(c *Config) { c.Events.SecretFile = secret }
	asking := func(c *Config) { c.Registration, c.Webhook = "webhook", Webhook{URL: url, SecretFile: secret} }
	backend := func(c *Config) { c.Issuer.Name, c.Issuer.Audience, c.Issuer.Keys = url+"/old", "chat", url }
	google := func(c *Config) { backend(c); c.Web.ClientSecretFile = secret }
	bucket := func(c *Config) {
		s3 := &c.Media.S3
		s3.URL, s3.Endpoint, s3.AccessKeyFile, s3.SecretFile = "s3://writable/old", url, secret, secret
	}
	for _, row := range []struct {
		own                  func(*Config)
		setting, value, want string
	}{
		{signing, "before-send-url", url + "/status/401", ""},
		{signing, "before-send-url", url + "/status/500", "status 500"},
		{signing, "before-send-url", notLoopback + "/status/401", ""},
		{signing, "before-send-url", url + "/status/307", "does not follow redirects"},
		{signing, "before-send-url", url + "/status/502", "status 502"},
		{signing, "webhook-url", notLoopback + "/status/401", ""},
		{signing, "webhook-url", url + "/typo", "status 404"},
		{asking, "registration-webhook", url + "/status/401", ""},
		{asking, "registration-webhook", url + "/status/308", "redirect"},
		{google, "issuer", url + "/id", ""},
		{google, "issuer", url + "/typo", "status 404"},
		{backend, "issuer", url + "/no-discovery", ""},
		{backend, "issuer-keys", url + "/typo", "issuer-keys"},
		{bucket, "media-store", "s3://writable/new", ""},
		{bucket, "media-store", "s3://readonly", "needs permission"},
		{bucket, "backup-to", "s3://writable/backups", ""},
		{bucket, "backup-to", "s3://readonly", "needs permission"},
		{bucket, "backup-to", "s3://undeletable", "could not be deleted"},
	} {
		for _, role := range []string{"data", "gateway"} {
			own := DefaultConfig()
			own.Data, own.Listen, own.Admin, own.Place.Roles = t.TempDir(), "127.0.0.1:0", "127.0.0.1:0", []string{role}
			row.own(&own)
			v := &Live{own: &own}
			v.self.Stated = own.Statements()
			v.Replace(nil)

			value, _ := json.Marshal(row.value)
			err := v.trySetting(t.Context(), row.setting, string(value))
			if (err == nil) != (row.want == "") || !strings.Contains(fmt.Sprint(err), row.want) {
				t.Errorf("a %s node says %v of %s %s, want %q", role, err, row.setting, row.value, row.want)
			}
		}
	}
}

// The cluster's value may hide one of the file that has never been tried.
func TestAnUnsetIsTried(t *testing.T) {
	url, own := imitateServices(t), Default()
	own.Data, own.Registration = t.TempDir(), "webhook"
	own.Webhook = Webhook{URL: url + "/status/502", SecretFile: filepath.Join(own.Data, "secret")}
	if err := os.WriteFile(own.Webhook.SecretFile, []byte("whsec_"+strings.Repeat("abcd", 8)), 0o600); err != nil {
		t.Fatal(err)
	}
	v, stored := &Live{own: &own}, &controlpb.Settings{Values: map[string]string{"registration-webhook": strconv.Quote(url + "/status/401")}}
	v.self.Stated = own.Statements()
	v.Store(v.configuration(nil, stored))

	if err := v.trySetting(t.Context(), "registration-webhook", ""); !strings.Contains(fmt.Sprint(err), "status 502") {
		t.Errorf("got %v, want the status of the file's URL", err)
	}
}
