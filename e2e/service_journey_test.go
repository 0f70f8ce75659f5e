//go:build e2e

package e2e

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

	flags := []string{"--webhook-secret-file=" + eventSecretFile(t)}
	for name, content := range map[string]string{
		"media-s3-access-key-file": s3Key, "media-s3-secret-file": s3Secret, "backup-s3-access-key-file": s3Key, "backup-s3-secret-file": s3Secret,
		"backup-key-file": newID(), "turn-secret-file": newID(), "issuer-client-secret-file": newID(), "web-app-icon": icon.String(),
		"push-apns-key-file": encode(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)),
		"push-fcm-credentials-file": compact(map[string]string{
			"type": "service_account", "project_id": "p", "client_email": "push@example.org", "token_uri": backend,
			"private_key": encode(rsa.GenerateKey(rand.Reader, 2048)),
		}),
	} {
		flags = append(flags, "--"+name+"="+fileWith(t, content))
	}
	return flags
}

type listedSetting struct{ Name, Value, Source, Origin, Scope string }

func (s *server) serviceSettings() []listedSetting {
	s.t.Helper()
	var list struct{ Settings []listedSetting }
	if err := s.ask("/v1/settings", &list); err != nil {
		s.t.Fatal(err)
	}
	return slices.DeleteFunc(list.Settings, func(s listedSetting) bool { return s.Scope != "service" })
}

// expectService compares the node's settings with the first node's, and tries those that are built into parts.
func (s *server) expectService(want []listedSetting, origin, token string) {
	s.t.Helper()
	eventually(s.t, "no node has a problem", func() error { // two nodes are never OK
		if _, text, err := s.status(); err != nil || strings.Contains(text, `"problems"`) {
			return fmt.Errorf("%s (%w)", text, err)
		}
		return nil
	})
	for i, got := range s.serviceSettings() {
		if got.Value != want[i].Value || got.Name == "time-to-live" && got.Origin != origin {
			s.t.Errorf("%+v, want %q from %s", got, want[i].Value, origin)
		}
	}

	s.awaitSend(token, "the backend says no")
	s.expectStatus(200, "GET /v1/users?q=bob", token, "")
	s.expectStatus(204, "PUT /v1/push", token, `{"apns":{"token":"`+strings.Repeat("ab", 32)+`"}}`)
	s.expectStatus(204, "PUT /v1/push", token, `{"fcm":{"token":"abc"}}`)
	if ice := fmt.Sprint(s.expectStatus(200, "GET /v1/ice", token, "")); !strings.Contains(ice, "turn:turn.example.org") {
		s.t.Errorf("the servers for calls are %s", ice)
	}
	if err := s.metric("rookery_store_erase_within_seconds", (2 * time.Hour).Seconds()); err != nil {
		s.t.Error(err)
	}
	if keys, err := s.measure("rookery_issuer_keys"); keys != 1 || s.register("mallory")/100 != 4 {
		s.t.Errorf("the node has %v keys of the issuer (%v), or lets anyone register", keys, err)
	}

	response, err := newRest(s.address, "").request(s.t.Context(), "GET", "/", "", "Origin: https://app.example.org")
	if err != nil {
		s.t.Fatal(err)
	}
	defer response.Body.Close()
	if page, _ := io.ReadAll(response.Body); !strings.Contains(string(page), "Parish") || response.Header.Get("Access-Control-Allow-Origin") == "" {
		s.t.Errorf("the web app has the headers %v, and is %s", response.Header, page)
	}
}

// The service stays the same while an operator grows it, replaces its first node and restores it.
func TestServiceOutlivesItsFirstNode(t *testing.T) {
	t.Parallel()
	s3, backend := startS3In(t, "eu-west-1"), refusingBackend(t)
	files := serviceFiles(t, backend)
	flags := slices.Concat(s3.flags()[:4], newIssuer(t, newKey(t, "k")).flags(), []string{
		"--webhook-url", backend, "--before-send-url", backend, "--push-apns-url", backend, "--push-fcm-url", backend,
		"--backup-to", "s3://" + s3Bucket + "/backups", "--backup-s3-endpoint", "http://" + s3.address,
	})
	for setting := range strings.FieldsSeq(changedSettings) {
		flags = append(flags, "--"+setting)
	}
	first := startServer(t, slices.Concat(flags, files, []string{"--init-cluster", freeAddress(t), "--peer", freeAddress(t)})...)
	want, token := first.serviceSettings(), first.people(1, "alice", "bob")["alice/1"]
	for _, s := range want {
		if s.Source == "default" && !slices.Contains(excludedByOthers, s.Name) {
			t.Errorf("add %s to changedSettings", s.Name)
		}
	}

	// A node without the files is refused, and can try again with the same token.
	c := &cluster{t: t, nodes: []*server{first}}
	for i := range 2 {
		s := newServer(t, "--join-token", first.ctlOutput("join-token"), "--gossip", freeAddress(t), "--peer", freeAddress(t))
		if i == 0 {
			s.start()
			for _, flag := range files {
				name, _, _ := strings.Cut(flag[2:], "=")
				(&director{t: t}).awaitEnd(s, 1, name)
			}
		}
		s.args = append(s.args, files...)
		s.restart()
		c.nodes = append(c.nodes, s)
	}
	c.awaitReplicated()
	second, third := c.nodes[1], c.nodes[2]
	second.expectService(want, "node 1", token)
	if status := third.ctlOutput("status"); strings.Contains(status, "differ") || strings.Count(status, "WARNING") > 1 { // that of init-cluster
		t.Errorf("the joined nodes cause warnings:\n%s", status)
	}

	second.ctl("node", "remove", "1", "--yes")
	(&director{t: t}).awaitEnd(first, 0, "permanently removed")
	third.expectService(want, "remembered", token)
	third.awaitStatus("no node states any longer: backup-every, backup-keep")
	third.mediaClient(token).upload("name=a", "application/octet-stream", randomFile(1, 2000))
	if local := append(second.mediaFiles(), third.mediaFiles()...); len(local) > 0 {
		t.Errorf("the upload is in %v, and not in the bucket", local)
	}

	saved := filepath.Join(t.TempDir(), "backup")
	second.ctl("backup", "--to", saved)
	offline(t, 0, "backup-key-file (for backup-to)", "restore", "--from", saved, "--check")
	restored := newServer(t, files...)
	restored.restore(saved)
	restored.expectService(want, "remembered", token)
	restored.awaitLogged("the scheduled backup is stored")

	restored.ctlFails("permanently deletes", "setting", "unset", "time-to-live")
	restored.ctl("setting", "unset", "time-to-live", "--yes")
	restored.expectSetting("time-to-live", "30d", "default")
	restored.ctl("setting", "unset", "before-send-url", "--yes")
	restored.awaitSend(token, "order")
}

// An operator can give a running node the same service by commands alone, and no command disconnects a client.
func TestEverySettingOfTheServiceCanBeSet(t *testing.T) {
	t.Parallel()
	s3, backend := startS3In(t, "eu-west-1"), refusingBackend(t)
	s := startServer(t, "--shards", "3")
	token := s.people(1, "alice", "bob")["alice/1"]
	s.ctlFails("webhook-secret-file", "setting", "set", "before-send-url", backend)
	s.ctlFails("inside the data directory", "setting", "set", "backup-to", filepath.Join(s.dataDir(), "backups"))
	s.ctlFails("absolute path", "setting", "set", "backup-to", "backups")
	s.ctlFails("give a URL", "setting", "set", "issuer-keys", fileWith(t, "{}"))
	s.stop()

	discovery := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"issuer":"http://%s","token_endpoint":"http://%[1]s/token"}`, r.Host)
	}))
	defer discovery.Close()
	issuer := newIssuer(t, newKey(t, "k")).flags()
	issuer[1] = discovery.URL // the node tries a changed issuer
	s.args = slices.Concat(s.args, serviceFiles(t, backend))
	s.restart()
	expectConnected := s.stayConnected(token)
	set := func(name, value string) {
		s.ctl("setting", "set", name, value, "--yes")
		expectConnected(name)
	}
	for _, setting := range strings.Fields("log-level=info accept-rate=500 registration=closed registration=open web-app=false web-app=true") {
		name, value, _ := strings.Cut(setting, "=")
		set(name, value)
	}
	for _, name := range []string{"registration", "web-app"} {
		s.ctl("setting", "unset", name, "--yes")
	}

	settings := strings.Fields(changedSettings)[1:] // without shards
	slices.Reverse(settings)                        // the details of a feature come before its switch
	for _, setting := range slices.Concat([]string{"webhook-url=" + backend}, settings) {
		name, value, _ := strings.Cut(setting, "=")
		set(name, value)
	}
	switches := slices.Concat([]string{
		"--before-send-url", backend, "--push-apns-url", backend, "--push-fcm-url", backend, "--backup-to", "s3://" + s3Bucket + "/backups",
		"--backup-s3-endpoint", "http://" + s3.address,
	}, s3.flags()[:4], issuer)
	for i := len(switches) - 2; i >= 0; i -= 2 {
		set(switches[i][2:], switches[i+1])
	}

	got := s.serviceSettings()
	for _, setting := range got {
		if setting.Source != "cluster" && setting.Name != "shards" && !slices.Contains(excludedByOthers, setting.Name) {
			t.Errorf("%+v", setting)
		}
	}
	s.expectService(got, "", token)
	s.awaitLogged("the scheduled backup is stored")

	for _, setting := range strings.Fields(`issuer-keys-max-age=6h issuer-user-claim=name issuer-user-id=claim issuer-device-claim=tablet
		issuer-audience=other issuer-client-id=app issuer=https://other.example.org issuer-keys=` + backend) {
		name, value, _ := strings.Cut(setting, "=")
		set(name, value)
	}
	s.ctl("setting", "unset", "issuer", "--yes")
	expectConnected("the end of issuer")
}

// stayConnected opens a session, and returns a check that the node has neither ended it nor sent it away.
func (s *server) stayConnected(token string) func(after string) {
	conn, _, err := s.hello(token)
	if err != nil {
		s.t.Fatal(err)
	}
	go func() {
		for {
			if _, text, err := conn.Read(s.t.Context()); err != nil || strings.Contains(string(text), "goAway") {
				conn.CloseNow()
				return
			}
		}
	}()
	return func(after string) {
		s.t.Helper()
		if err := conn.Ping(s.t.Context()); err != nil {
			s.t.Fatalf("the session has ended after %s: %v", after, err)
		}
	}
}
