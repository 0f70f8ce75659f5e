package settings

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A mistake in the push settings stops the start, and the error names the setting.
func TestPushSettingsAreChecked(t *testing.T) {
	wrongFile := filepath.Join(t.TempDir(), "google-services.json")
	if err := os.WriteFile(wrongFile, []byte(`{"project_info":{},"api_key":"secret"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		push PushConfig
		want string // empty if it is valid
	}{
		{PushConfig{Contact: "mailto:ops@example.org"}, ""},
		{PushConfig{Contact: "https://example.org/contact"}, ""},
		{PushConfig{Contact: "mailto:root@localhost"}, "push-contact: "},
		{PushConfig{Contact: "mailto: <ops@example.org>"}, "push-contact: "},
		{PushConfig{APNsTopic: "org.example.chat"}, "no effect without push-apns-key-file"},
		{PushConfig{APNsKeyFile: wrongFile, APNsKeyID: "ABC123DEFG", APNsTopic: "org.example.chat"}, "push-apns-team-id: "},
		{PushConfig{APNsKeyFile: wrongFile, APNsKeyID: "ABC123DEFG", APNsTeamID: "DEF123GHIJ", APNsTopic: "org.example.chat"}, "is not PEM"},
		{PushConfig{FCMCredentialsFile: wrongFile}, "is not the JSON key of a service account"},
		{PushConfig{FCMCredentialsFile: wrongFile, FCMURL: "http://relay.example.org"}, "push-fcm-url: http is for a loopback address only"},
	} {
		cfg := DefaultConfig()
		cfg.Data, cfg.Listen, cfg.Admin, cfg.Push = t.TempDir(), "127.0.0.1:0", "127.0.0.1:0", c.push
		err := cfg.Validate()
		if err == nil {
			err = cfg.Look()
		}
		if text := fmt.Sprint(err); (err == nil) != (c.want == "") || !strings.Contains(text, c.want) || strings.Contains(text, "secret") {
			t.Errorf("%+v: %v, want %q", c.push, err, c.want)
		}
	}
}
