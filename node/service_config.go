package node

import (
	"encoding/json"
	"maps"
	"math"
	"path/filepath"
	"slices"

	"github.com/rookery-im/rookery/cluster/backup"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/retention"
	"github.com/rookery-im/rookery/internal/service"
	"github.com/rookery-im/rookery/persistence/datadir"
	"github.com/rookery-im/rookery/transport/api"
	"github.com/rookery-im/rookery/transport/auth/keyset"
)

// ServiceField returns a pointer to the field of a setting that the node can take from its cluster, or
// nil for any other name. The cluster stores the field's JSON, so its type must not change.
func (c *Config) ServiceField(name string) any {
	if name == "shards" {
		return &c.Shards
	}
	if file := c.serviceFiles()[name]; file != nil {
		return file
	}
	return c.LiveField(name)
}

// failSafeField is LiveField for the settings that a node obeys even if it lacks what they need, because
// their parts then fail safely.
func (c *Config) failSafeField(name string) any {
	issuer, push, media, backups := &c.Issuer, &c.Push, &c.Media.S3, &c.Backup
	return map[string]any{
		"time-to-live": &c.TimeToLive, "erase-within": &c.EraseWithin,
		"replace-after": &c.Place.ReplaceAfter, "remove-gateways-after": &c.Bootstrap.RemoveGatewaysAfter,
		"cors-origin": &c.Origins, "directory": &c.Directory, "token-life": &c.TokenLife, "registration-webhook": &c.Webhook.URL,

		"issuer": &issuer.Name, "issuer-audience": &issuer.Audience, "issuer-keys": &issuer.Keys, "issuer-keys-max-age": &issuer.KeysMaxStale,
		"issuer-user-claim": &issuer.UserClaim, "issuer-user-id": &issuer.UserID, "issuer-device-claim": &issuer.DeviceClaim,
		"issuer-client-id": &c.Web.ClientID, "issuer-login-parameters": &c.Web.LoginParameters,

		"media-public-url": &c.Media.PublicURL, "media-store": &media.URL,
		"media-s3-endpoint": &media.Endpoint, "media-s3-region": &media.Region, "media-s3-style": &media.Style,

		"backup-to": &backups.To, "backup-every": &backups.Every, "backup-keep": &backups.Keep,
		"backup-s3-endpoint": &backups.S3.Endpoint, "backup-s3-region": &backups.S3.Region, "backup-s3-style": &backups.S3.Style,

		"push-allow-networks": &push.AllowNetworks, "push-contact": &push.Contact, "push-fcm-url": &push.FCMURL, "push-apns-url": &push.APNsURL,
		"push-apns-key-id": &push.APNsKeyID, "push-apns-team-id": &push.APNsTeamID, "push-apns-topic": &push.APNsTopic,

		"web-app": &c.Web.App, "web-app-name": &c.Web.Name, "ice-servers": &c.Web.ICEServers, "turn-credential-life": &c.Web.TURNLife,

		"before-send-url": &c.BeforeSend.URL, "before-send-timeout": &c.BeforeSend.Timeout, "before-send-on-failure": &c.BeforeSend.OnFailure,
	}[name]
}

// serviceFiles returns the fields that name the files which the service may need. issuer-keys may be a URL instead.
func (c *Config) serviceFiles() map[string]*string {
	return map[string]*string{
		"registration-webhook-secret-file": &c.Webhook.SecretFile, "webhook-secret-file": &c.Events.SecretFile,
		"issuer-keys": &c.Issuer.Keys, "issuer-client-secret-file": &c.Web.ClientSecretFile,
		"media-s3-access-key-file": &c.Media.S3.AccessKeyFile, "media-s3-secret-file": &c.Media.S3.SecretFile,
		"backup-s3-access-key-file": &c.Backup.S3.AccessKeyFile, "backup-s3-secret-file": &c.Backup.S3.SecretFile,
		"push-apns-key-file": &c.Push.APNsKeyFile, "push-fcm-credentials-file": &c.Push.FCMCredentialsFile,
		"backup-key-file": &c.Backup.KeyFile, "turn-secret-file": &c.Web.TURNSecretFile, "web-app-icon": &c.Web.IconFile,
	}
}

// filePath returns the file that one of the service's settings names, or "".
func (c *Config) filePath(name string) string {
	if path := c.serviceFiles()[name]; path != nil && !keyset.IsURL(*path) {
		return *path
	}
	return ""
}

// serviceValue returns a setting as the cluster stores it.
func (c *Config) serviceValue(name string) string {
	value := c.ServiceField(name)
	switch {
	case c.filePath(name) != "", c.unusable[name] != nil:
		return service.File
	case name == retention.QuotaSetting && c.HistoryQuota == 0:
		value = int64(math.MaxInt64)
	case name == "backup-to":
		value = absoluteLocation(c.Backup.To) // another node has another working directory
	}
	text, _ := json.Marshal(value) // Validate has refused the numbers that JSON lacks
	return string(text)
}

func absoluteLocation(location string) string {
	if dir, err := backup.ParseLocation(location); err == nil && dir != "" {
		if path, err := filepath.Abs(dir); err == nil {
			return path
		}
	}
	return location
}

// zeroTurnsOff lists the settings whose zero value in a Config does not stand for the default.
var zeroTurnsOff = []string{"replace-after", "remove-gateways-after", "web-app"}

// statements returns the service's settings that the operator has given, or that a program has changed.
func (c *Config) statements() service.Values {
	given := map[string]bool{}
	if c.Settings != nil {
		for _, s := range c.Settings.List(nil) {
			given[s.Name] = s.Source != "default" && s.Source != "program"
		}
	}

	stated, defaults := service.Values{}, DefaultConfig()
	for _, name := range slices.AppendSeq(slices.Collect(maps.Keys(service.Settings)), maps.Keys(c.serviceFiles())) {
		value := c.serviceValue(name)
		changed := value != defaults.serviceValue(name) && (!service.IsZero(value) || slices.Contains(zeroTurnsOff, name))
		hasSay := c.Place.isDataNode() || service.Settings[name].UsedBy != service.Data
		if hasSay && (given[name] || changed) {
			stated[name] = value
		}
	}
	return stated
}

func (p ClusterConfig) serviceRoles() service.Roles {
	return control.Member{Roles: p.Roles}.ServiceRoles()
}

// mayInherit reports whether the node joins a cluster or has one, which may have a use for its files.
func (c *Config) mayInherit() bool {
	at, err := datadir.ReadIdentity(c.Data)
	return len(c.Place.Join) > 0 || c.Place.JoinToken != "" || err == nil && at.Begun
}

// dropSpareFiles clears the files for which the other settings have no use, and returns the settings that named them.
func (c *Config) dropSpareFiles() (dropped []string) {
	unless := func(used bool, files ...string) {
		for _, name := range files {
			if !used && c.filePath(name) != "" {
				*c.serviceFiles()[name], dropped = "", append(dropped, name)
			}
		}
	}

	unless(c.Registration == "webhook" || c.Webhook.URL != "", "registration-webhook-secret-file")
	unless(c.Issuer.Name != "", "issuer-keys", "issuer-client-secret-file")
	unless(c.Media.S3.URL != "", "media-s3-access-key-file", "media-s3-secret-file")
	unless(c.Backup.To != "", "backup-key-file")
	unless(c.Backup.S3.Endpoint != "", "backup-s3-access-key-file", "backup-s3-secret-file")
	unless(c.Push.APNsKeyID != "", "push-apns-key-file")
	unless(slices.ContainsFunc(c.Web.ICEServers, api.IsTURN), "turn-secret-file")
	return dropped
}
