package node

import (
	"errors"
	"fmt"
	"net/mail"
	"net/netip"
	"net/url"
	"regexp"
	"strings"

	"github.com/rookery-im/rookery/internal/callout"
	"github.com/rookery-im/rookery/internal/plaintext"
	"github.com/rookery-im/rookery/internal/redact"
	"github.com/rookery-im/rookery/outbound/push"
)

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
	check(c.Contact == "" || validContact(c.Contact), "push-contact", "%q is not a public address such as mailto:ops@example.org or https://example.org", redact.IfURL(c.Contact))
	if c.APNsKeyFile == "" {
		check(c.APNsKeyID+c.APNsTeamID+c.APNsTopic+c.APNsURL == "", "push-apns-key-file,push-apns-key-id,push-apns-team-id,push-apns-topic,push-apns-url",
			"the APNs settings have no effect without push-apns-key-file")
	} else {
		check(appleID.MatchString(c.APNsKeyID), "push-apns-key-file,push-apns-key-id", "APNs needs the key's id: the 10 capital letters and digits in AuthKey_ID.p8")
		check(appleID.MatchString(c.APNsTeamID), "push-apns-key-file,push-apns-team-id", "APNs needs the team's id: 10 capital letters and digits")
		check(bundleID.MatchString(c.APNsTopic), "push-apns-key-file,push-apns-topic", "APNs needs the app's bundle id, such as org.example.chat")
	}
	check(c.FCMCredentialsFile != "" || c.FCMURL == "", "push-fcm-url,push-fcm-credentials-file", "the URL has no effect without the file")
	for _, s := range [][2]string{{"push-apns-url", c.APNsURL}, {"push-fcm-url", c.FCMURL}} {
		if s[1] != "" {
			u, err := callout.Parse(s[1])
			check(err == nil, s[0], "%v", err)
			check(err != nil || u.User == nil, s[0], "must not contain a user name or password, because requests carry the vendor's token")
			check(!strings.Contains(s[1], "?"), s[0], "must not have a query")
		}
	}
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
