//go:build linux

package operations

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"image"
	"image/png"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rookery-im/rookery/e2e/internal/harness"
	"github.com/rookery-im/rookery/e2e/internal/traffic"
)

// changedSettings are the service's settings that need no server or file.
const changedSettings = `
	shards=3 cors-origin=https://app.example.org replace-after=7m remove-gateways-after=8m directory=true token-life=3h invite-life=2d
	issuer-keys-max-age=5h issuer-user-claim=uid issuer-user-id=hash issuer-device-claim=phone issuer-client-id=web issuer-login-parameters=scope=chat
	users-cannot=create-groups strangers-per-day=77 strangers-per-day-new=17 group-members=33 group-deliveries=444
	rate-login=91/191 rate-sends=92/192 rate-frames=93/193 rate-hello=94/194 rate-typing=95/195 rate-watch=96/196
	rate-signals=97/197 rate-requests=98/998 rate-server=99/199
	mailbox-entries=555 mailbox-size=3MiB history-quota=4MiB time-to-live=365d history=90d erase-within=2h
	media-size=5MiB media-document-size=6MiB media-quota=7MiB vault-size=8MiB media-public-url=https://cdn.example.org
	media-s3-region=eu-west-1 media-s3-style=path backup-every=2d backup-keep=3 backup-s3-region=eu-west-1 backup-s3-style=path
	push-delay=7s push-allow-networks=127.0.0.1 push-contact=ops@example.org
	push-apns-key-id=AAAAAAAAAA push-apns-team-id=BBBBBBBBBB push-apns-topic=org.example.chat
	web-app-name=Parish ice-servers=turn:turn.example.org turn-credential-life=2h
	webhook-events=message.read webhook-users=bot webhook-queue-size=9MiB before-send-timeout=3s before-send-on-failure=allow`

// excludedByOthers cannot be changed beside an issuer and a branded app. TestJoinedNodesDoTheServicesWork has registration.
var excludedByOthers = []string{"registration", "registration-webhook", "web-app"}

// serviceFiles returns the flags for the secrets and the icon.
func serviceFiles(t *testing.T, backend string) []string {
	encode := func(key any, err error) string {
		der, encodeErr := x509.MarshalPKCS8PrivateKey(key)
		if err != nil || encodeErr != nil {
			t.Fatal(err, encodeErr)
		}
		return string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}))
	}
	var icon strings.Builder
	if err := png.Encode(&icon, image.NewGray(image.Rect(0, 0, 192, 192))); err != nil {
		t.Fatal(err)
	}

	flags := []string{"--webhook-secret-file=" + harness.EventSecretFile(t)}
	for name, content := range map[string]string{
		"media-s3-access-key-file": harness.S3Key, "media-s3-secret-file": harness.S3Secret, "backup-s3-access-key-file": harness.S3Key, "backup-s3-secret-file": harness.S3Secret,
		"backup-key-file": harness.NewID(), "turn-secret-file": harness.NewID(), "issuer-client-secret-file": harness.NewID(), "web-app-icon": icon.String(),
		"push-apns-key-file": encode(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)),
		"push-fcm-credentials-file": harness.JSON(map[string]string{
			"type": "service_account", "project_id": "p", "client_email": "push@example.org", "token_uri": backend,
			"private_key": encode(rsa.GenerateKey(rand.Reader, 2048)),
		}),
	} {
		flags = append(flags, "--"+name+"="+fileWith(t, content))
	}
	return flags
}

// expectService compares the node's settings with the first node's, and tries those that are built into parts.
func expectService(s *harness.Server, want []harness.ListedSetting, origin, token string) {
	s.T.Helper()
	harness.Eventually(s.T, "no node has a problem", func() error { // two nodes are never OK
		if _, text, err := s.Status(); err != nil || strings.Contains(text, `"problems"`) {
			return fmt.Errorf("%s (%w)", text, err)
		}
		return nil
	})
	for i, got := range s.ServiceSettings() {
		if got.Value != want[i].Value || got.Name == "time-to-live" && got.Origin != origin {
			s.T.Errorf("%+v, want %q from %s", got, want[i].Value, origin)
		}
	}

	s.AwaitSend(token, "the backend says no")
	s.ExpectStatus(200, "GET /v1/users?q=bob", token, "")
	s.ExpectStatus(204, "PUT /v1/push", token, `{"apns":{"token":"`+strings.Repeat("ab", 32)+`"}}`)
	s.ExpectStatus(204, "PUT /v1/push", token, `{"fcm":{"token":"abc"}}`)
	if ice := fmt.Sprint(s.ExpectStatus(200, "GET /v1/ice", token, "")); !strings.Contains(ice, "turn:turn.example.org") {
		s.T.Errorf("the servers for calls are %s", ice)
	}
	if err := s.Metric("rookery_store_erase_within_seconds", (2 * time.Hour).Seconds()); err != nil {
		s.T.Error(err)
	}
	if keys, err := s.Measure("rookery_issuer_keys"); keys != 1 || s.Register("mallory")/100 != 4 {
		s.T.Errorf("the node has %v keys of the issuer (%v), or lets anyone register", keys, err)
	}

	response, err := harness.NewREST(s.Address, "").Request(s.T.Context(), "GET", "/", "", "Origin: https://app.example.org")
	if err != nil {
		s.T.Fatal(err)
	}
	defer response.Body.Close()
	if page, _ := io.ReadAll(response.Body); !strings.Contains(string(page), "Parish") || response.Header.Get("Access-Control-Allow-Origin") == "" {
		s.T.Errorf("the web app has the headers %v, and is %s", response.Header, page)
	}
}

// The service stays the same while an operator grows it, replaces its first node and restores it.
func TestServiceOutlivesItsFirstNode(t *testing.T) {
	t.Parallel()
	s3, backend := harness.StartS3In(t, "eu-west-1"), refusingBackend(t)
	files := serviceFiles(t, backend)
	flags := slices.Concat(s3.Flags()[:4], harness.NewIssuer(t, harness.NewIssuerKey(t, "k")).Flags(), []string{
		"--webhook-url", backend, "--before-send-url", backend, "--push-apns-url", backend, "--push-fcm-url", backend,
		"--backup-to", "s3://" + harness.S3Bucket + "/backups", "--backup-s3-endpoint", "http://" + s3.Address,
	})
	for setting := range strings.FieldsSeq(changedSettings) {
		flags = append(flags, "--"+setting)
	}
	first := harness.StartServer(t, slices.Concat(flags, files, []string{"--init-cluster", harness.FreeAddress(t), "--peer", harness.FreeAddress(t)})...)
	want, token := first.ServiceSettings(), first.People(1, "alice", "bob")["alice/1"]
	for _, s := range want {
		if s.Source == "default" && !slices.Contains(excludedByOthers, s.Name) {
			t.Errorf("add %s to changedSettings", s.Name)
		}
	}

	// A node without the files is refused, and can try again with the same token.
	c := &harness.Cluster{T: t, Nodes: []*harness.Server{first}}
	for i := range 2 {
		s := harness.NewServer(t, "--join-token", first.CtlOutput("join-token"), "--gossip", harness.FreeAddress(t), "--peer", harness.FreeAddress(t))
		if i == 0 {
			s.Start()
			for _, flag := range files {
				name, _, _ := strings.Cut(flag[2:], "=")
				(&traffic.Director{T: t}).AwaitEnd(s, 1, name)
			}
		}
		s.Args = append(s.Args, files...)
		s.Restart()
		c.Nodes = append(c.Nodes, s)
	}
	c.AwaitReplicated()
	second, third := c.Nodes[1], c.Nodes[2]
	expectService(second, want, "node 1", token)
	if status := third.CtlOutput("status"); strings.Contains(status, "differ") || strings.Count(status, "WARNING") > 1 { // that of init-cluster
		t.Errorf("the joined nodes cause warnings:\n%s", status)
	}

	second.Ctl("node", "remove", "1", "--yes")
	(&traffic.Director{T: t}).AwaitEnd(first, 0, "permanently removed")
	expectService(third, want, "remembered", token)
	third.AwaitStatus("no longer in any node's configuration: backup-every, backup-keep")
	third.MediaClient(token).Upload("name=a", "application/octet-stream", harness.RandomFile(1, 2000))
	if local := append(second.MediaFiles(), third.MediaFiles()...); len(local) > 0 {
		t.Errorf("the upload is in %v, and not in the bucket", local)
	}

	saved := filepath.Join(t.TempDir(), "backup")
	second.Ctl("backup", "--to", saved)
	harness.RunOffline(t, 0, "backup-key-file (for backup-to)", "restore", "--from", saved, "--check")
	restored := harness.NewServer(t, files...)
	restored.Restore(saved)
	expectService(restored, want, "remembered", token)
	restored.AwaitLogged("the scheduled backup is stored")

	restored.CtlFails("permanently deletes", "setting", "unset", "time-to-live")
	restored.Ctl("setting", "unset", "time-to-live", "--yes")
	restored.ExpectSetting("time-to-live", "30d", "default")
	restored.Ctl("setting", "unset", "before-send-url", "--yes")
	restored.AwaitSend(token, "order")
}

// An operator can give a running node the same service by commands alone, and no command disconnects a client.
func TestEverySettingOfTheServiceCanBeSet(t *testing.T) {
	t.Parallel()
	s3, backend := harness.StartS3In(t, "eu-west-1"), refusingBackend(t)
	s := harness.StartServer(t, "--shards", "3")
	token := s.People(1, "alice", "bob")["alice/1"]
	s.CtlFails("webhook-secret-file", "setting", "set", "before-send-url", backend)
	s.CtlFails("inside the data directory", "setting", "set", "backup-to", filepath.Join(s.DataDir(), "backups"))
	s.CtlFails("absolute path", "setting", "set", "backup-to", "backups")
	s.CtlFails("give a URL", "setting", "set", "issuer-keys", fileWith(t, "{}"))
	s.Stop()

	discovery := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"issuer":"http://%s","token_endpoint":"http://%[1]s/token"}`, r.Host)
	}))
	defer discovery.Close()
	issuer := harness.NewIssuer(t, harness.NewIssuerKey(t, "k")).Flags()
	issuer[1] = discovery.URL // the node tries a changed issuer
	s.Args = slices.Concat(s.Args, serviceFiles(t, backend))
	s.Restart()
	expectConnected := stayConnected(s, token)
	set := func(name, value string) {
		s.Ctl("setting", "set", name, value, "--yes")
		expectConnected(name)
	}
	for _, setting := range strings.Fields("log-level=info accept-rate=500 registration=closed registration=open web-app=false web-app=true") {
		name, value, _ := strings.Cut(setting, "=")
		set(name, value)
	}
	for _, name := range []string{"registration", "web-app"} {
		s.Ctl("setting", "unset", name, "--yes")
	}

	settings := strings.Fields(changedSettings)[1:] // without shards
	slices.Reverse(settings)                        // the details of a feature come before its switch
	for _, setting := range slices.Concat([]string{"webhook-url=" + backend}, settings) {
		name, value, _ := strings.Cut(setting, "=")
		set(name, value)
	}
	switches := slices.Concat([]string{
		"--before-send-url", backend, "--push-apns-url", backend, "--push-fcm-url", backend, "--backup-to", "s3://" + harness.S3Bucket + "/backups",
		"--backup-s3-endpoint", "http://" + s3.Address,
	}, s3.Flags()[:4], issuer)
	for i := len(switches) - 2; i >= 0; i -= 2 {
		set(switches[i][2:], switches[i+1])
	}

	got := s.ServiceSettings()
	for _, setting := range got {
		if setting.Source != "cluster" && setting.Name != "shards" && !slices.Contains(excludedByOthers, setting.Name) {
			t.Errorf("%+v", setting)
		}
	}
	expectService(s, got, "", token)
	s.AwaitLogged("the scheduled backup is stored")

	for _, setting := range strings.Fields(`issuer-keys-max-age=6h issuer-user-claim=name issuer-user-id=claim issuer-device-claim=tablet
		issuer-audience=other issuer-client-id=app issuer=https://other.example.org issuer-keys=` + backend) {
		name, value, _ := strings.Cut(setting, "=")
		set(name, value)
	}
	s.Ctl("setting", "unset", "issuer", "--yes")
	expectConnected("the end of issuer")
}

// stayConnected opens a session, and returns a check that the node has neither ended it nor sent it away.
func stayConnected(s *harness.Server, token string) func(after string) {
	conn, _, err := s.Hello(token)
	if err != nil {
		s.T.Fatal(err)
	}
	go func() {
		for {
			if _, text, err := conn.Read(s.T.Context()); err != nil || strings.Contains(string(text), "goAway") {
				conn.CloseNow()
				return
			}
		}
	}()
	return func(after string) {
		s.T.Helper()
		if err := conn.Ping(s.T.Context()); err != nil {
			s.T.Fatalf("the session has ended after %s: %v", after, err)
		}
	}
}
