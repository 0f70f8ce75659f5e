package settings

import (
	"errors"
	"fmt"
	"net/mail"
	"net/netip"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/rookery-im/rookery/cluster/control/service"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/plaintext"
	"github.com/rookery-im/rookery/internal/redact"
	"github.com/rookery-im/rookery/outbound/callout"
	"github.com/rookery-im/rookery/outbound/push"
)

func pushRows() []Setting {
	push := func(c *Config) *PushConfig { return &c.Push }
	return []Setting{{
		Name: "push-delay", Scope: Service, Doc: "How long the server waits for a connected device to acknowledge a message before it sends a push notification",
		kind: scalar(func(c *Config) *time.Duration { return &c.PushDelay }, within(duration(), time.Millisecond, time.Minute)), byDefault: limits.PushDelay,
		usedBy: dataNodes, safer: service.Smaller,
	}, {
		Name: "push-allow-networks", Scope: Service, Doc: "Private networks in which Web Push endpoints are allowed. Endpoints in these networks may also use plain http. Note that this lets any user make the node send POST requests to any port in these networks (see docs/operators/push.md)",
		kind:   list(func(c *Config) *[]netip.Prefix { return &push(c).AllowNetworks }, network()),
		usedBy: allNodes, safer: service.Smaller, failsSafely: true,
	}, {
		Name: "push-contact", Scope: Service, Doc: "Contact address of the operator, which is sent to Web Push services. The default is Rookery's home page",
		kind: respelled(text(func(c *Config) *string { return &push(c).Contact }, "an email address or https URL"), withMailto), check: checkContact,
		usedBy: dataNodes, safer: service.Given, failsSafely: true,
	}, {
		Name: "push-apns-key-file", Scope: ServiceFile, Doc: "APNs key file (.p8). Setting it enables push notifications through APNs. The file is read at startup",
		kind: file(func(c *Config) *string { return &push(c).APNsKeyFile }), content: checkAPNsKey,
		usedBy: dataNodes, safer: service.Given, feature: "push-apns-key-id", inherited: alone,
		needed: by(dataNodes, "push-apns-key-id"),
	}, {
		Name: "push-apns-key-id", Scope: Service, Doc: "Id of the APNs key",
		kind:   text(func(c *Config) *string { return &push(c).APNsKeyID }, "10 letters and digits"),
		usedBy: dataNodes, safer: service.Given, failsSafely: true, isOffInDrill: true,
	}, {
		Name: "push-apns-team-id", Scope: Service, Doc: "Id of the Apple developer team",
		kind:   text(func(c *Config) *string { return &push(c).APNsTeamID }, "10 letters and digits"),
		usedBy: dataNodes, safer: service.Given, failsSafely: true, feature: "push-apns-key-id",
	}, {
		Name: "push-apns-topic", Scope: Service, Doc: "Bundle id of the app",
		kind:   text(func(c *Config) *string { return &push(c).APNsTopic }, "a bundle id"),
		usedBy: dataNodes, safer: service.Given, failsSafely: true, feature: "push-apns-key-id",
	}, {
		Name: "push-apns-url", Scope: Service, Doc: "URL of a relay or test server to use instead of Apple's production and sandbox servers. Plain http is allowed only for loopback addresses",
		kind: endpoint(func(c *Config) *string { return &push(c).APNsURL }, "an https or http URL", "https", "http"), check: checkVendorURL,
		usedBy: dataNodes, safer: service.Given, failsSafely: true, feature: "push-apns-key-id",
	}, {
		Name: "push-fcm-credentials-file", Scope: ServiceFile, Doc: "JSON key file of a Firebase service account. Setting it enables push notifications through FCM. The file is read at startup",
		kind: file(func(c *Config) *string { return &push(c).FCMCredentialsFile }), content: checkFCMAccount,
		usedBy: dataNodes, safer: service.Given, isOffInDrill: true,
		needed: by(dataNodes, "push-fcm-credentials-file"),
	}, {
		Name: "push-fcm-url", Scope: Service, Doc: "URL of a relay or test server to use instead of Google's FCM server. Plain http is allowed only for loopback addresses",
		kind: endpoint(func(c *Config) *string { return &push(c).FCMURL }, "an https or http URL", "https", "http"), check: checkVendorURL,
		usedBy: dataNodes, safer: service.Given, failsSafely: true, feature: "push-fcm-credentials-file", inherited: alone, isCheckedWhileOff: true,
	}}
}

// withMailto turns a plain email address into a URL.
func withMailto(contact string) (string, error) {
	if strings.Contains(contact, "@") && !strings.Contains(contact, ":") {
		return "mailto:" + contact, nil
	}
	return contact, nil
}

// PushConfig configures the push services. Web Push works with the zero value.
type PushConfig struct {
	// AllowNetworks are private networks that Web Push endpoints may be in, over http as well.
	AllowNetworks []netip.Prefix
	// Contact is a mailto: or https: URL at which Web Push services can reach the operator.
	Contact string
	// APNsKeyFile turns on APNs, which also needs the key's id, the team's id and the app's bundle id.
	APNsKeyFile, APNsKeyID, APNsTeamID, APNsTopic string
	// FCMCredentialsFile turns on FCM.
	FCMCredentialsFile string
	// APNsURL and FCMURL replace the vendors' addresses.
	APNsURL, FCMURL string
}

var (
	appleID  = regexp.MustCompile(`^[A-Z0-9]{10}$`)
	bundleID = regexp.MustCompile(`^[A-Za-z0-9.-]+$`)
)

func (c PushConfig) check(check func(ok bool, settings, problem string, args ...any)) {
	if c.APNsKeyFile == "" {
		check(c.APNsKeyID+c.APNsTeamID+c.APNsTopic+c.APNsURL == "", "push-apns-key-file,push-apns-key-id,push-apns-team-id,push-apns-topic,push-apns-url",
			"the APNs settings have no effect without push-apns-key-file")
	} else {
		check(appleID.MatchString(c.APNsKeyID), "push-apns-key-file,push-apns-key-id", "APNs needs the key's id: the 10 capital letters and digits in AuthKey_ID.p8")
		check(appleID.MatchString(c.APNsTeamID), "push-apns-key-file,push-apns-team-id", "APNs needs the team's id: 10 capital letters and digits")
		check(bundleID.MatchString(c.APNsTopic), "push-apns-key-file,push-apns-topic", "APNs needs the app's bundle id, such as org.example.chat")
	}
	check(c.FCMCredentialsFile != "" || c.FCMURL == "", "push-fcm-url,push-fcm-credentials-file", "the URL has no effect without the file")
}

// validContact also refuses hosts without a dot, such as localhost, as Apple's service does.
func validContact(contact string) bool {
	if address, ok := strings.CutPrefix(contact, "mailto:"); ok {
		parsed, err := mail.ParseAddress(address)
		return err == nil && parsed.Address == address && strings.Contains(address[strings.LastIndex(address, "@"):], ".")
	}
	u, err := url.Parse(contact)
	return err == nil && u.Scheme == "https" && strings.Contains(u.Hostname(), ".")
}

// checkKeyFiles parses the key files that can be read again. It leaves pipes to Start.
func (c PushConfig) checkKeyFiles(files *fileProbe) error {
	for _, file := range []*string{&c.APNsKeyFile, &c.FCMCredentialsFile} {
		if !files.isRegular(*file) {
			*file = ""
		}
	}
	_, err := c.senders()
	return err
}

// senders reads the key files.
func (c PushConfig) senders() (push.Config, error) {
	cfg := push.Config{Guard: push.Guard{Allow: c.AllowNetworks}, Contact: c.Contact}
	var apnsErr, fcmErr error
	if c.APNsKeyFile != "" {
		cfg.APNs = &push.APNsConfig{KeyID: c.APNsKeyID, TeamID: c.APNsTeamID, Topic: c.APNsTopic, URL: c.APNsURL}
		cfg.APNs.Key, apnsErr = readKeyFile("push-apns-key-file", c.APNsKeyFile, plaintext.ReadPEM, push.ParseAPNsKey)
	}
	if c.FCMCredentialsFile != "" {
		cfg.FCM = &push.FCMConfig{URL: c.FCMURL}
		read := func(path string) ([]byte, error) { return plaintext.ReadFile(path, 64<<10) }
		cfg.FCM.Account, fcmErr = readKeyFile("push-fcm-credentials-file", c.FCMCredentialsFile, read, push.ParseServiceAccount)
	}
	return cfg, errors.Join(apnsErr, fcmErr)
}

func readKeyFile[K any](setting, path string, read func(string) ([]byte, error), parse func([]byte) (K, error)) (key K, err error) {
	data, err := read(path)
	if err != nil {
		return key, &Fault{[]string{setting}, err.Error()}
	}
	if key, err = parse(data); err != nil {
		return key, &Fault{[]string{setting}, fmt.Sprintf("%s %v", path, err)}
	}
	return key, nil
}

func checkContact(contact string) error {
	if !validContact(contact) {
		return fmt.Errorf("%q is not a public address such as mailto:ops@example.org or https://example.org", redact.IfURL(contact))
	}
	return nil
}

func checkVendorURL(url string) error {
	switch u, err := callout.Parse(url); {
	case err != nil:
		return err
	case u.User != nil:
		return errors.New("must not contain a user name or password, because requests carry the vendor's token")
	case strings.Contains(url, "?"):
		return errors.New("must not have a query")
	}
	return nil
}

func checkAPNsKey(_, path string) error {
	_, err := PushConfig{APNsKeyFile: path}.senders()
	return err
}

func checkFCMAccount(_, path string) error {
	_, err := PushConfig{FCMCredentialsFile: path}.senders()
	return err
}
