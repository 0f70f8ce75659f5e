package push

import (
	"crypto/ecdh"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"github.com/rookery-im/rookery/internal/domain/limits"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// authSecretLen is the length of a subscription's authentication secret (RFC 8291, 3.2).
const authSecretLen = 16

// Both vendors warn that the length of their tokens can change.
var (
	apnsToken = regexp.MustCompile(`^([0-9A-Fa-f]{2})+$`)
	fcmToken  = regexp.MustCompile(`^[!-~]+$`)
)

func serviceOf(t *storepb.PushTarget) string {
	switch {
	case t.GetWebPush() != nil:
		return serviceWebPush
	case t.GetApns() != nil:
		return serviceAPNs
	case t.GetFcm() != nil:
		return serviceFCM
	}
	return ""
}

// Check returns what is wrong with a target that a device wants to set. The error begins with
// the field of PUT /v1/push.
func (s *Sender) Check(t *storepb.PushTarget) error {
	switch serviceOf(t) {
	case serviceWebPush:
		web := t.GetWebPush()
		if err := s.cfg.Guard.CheckEndpoint(web.GetEndpoint()); err != nil {
			return fmt.Errorf("webPush.endpoint: %w", err)
		}
		if _, err := ecdh.P256().NewPublicKey(web.GetP256Dh()); err != nil {
			return errors.New("webPush.keys.p256dh: must be an uncompressed P-256 public key of 65 bytes")
		}
		if len(web.GetAuth()) != authSecretLen {
			return fmt.Errorf("webPush.keys.auth: must have %d bytes", authSecretLen)
		}
	case serviceAPNs:
		if token := t.GetApns().GetToken(); len(token) > limits.PushAPNsToken || !apnsToken.MatchString(token) {
			return fmt.Errorf("apns.token: must be the device token in hexadecimal, at most %d digits", limits.PushAPNsToken)
		}
	case serviceFCM:
		if token := t.GetFcm().GetToken(); len(token) > limits.PushFCMToken || !fcmToken.MatchString(token) {
			return fmt.Errorf("fcm.token: must be the installation id or registration token, at most %d ASCII characters without spaces", limits.PushFCMToken)
		}
	default:
		return errors.New("body: must have one of webPush, apns and fcm")
	}
	return nil
}

// Configured returns an error if the target's service lacks its settings on this node.
func (s *Sender) Configured(t *storepb.PushTarget) error {
	switch service := serviceOf(t); {
	case service == serviceAPNs && s.apns == nil && !s.cfg.AwaitsAPNs:
		return errors.New("apns: the operator has not set push-apns-key-file on this node")
	case service == serviceFCM && s.fcm == nil && !s.cfg.AwaitsFCM:
		return errors.New("fcm: the operator has not set push-fcm-credentials-file on this node")
	}
	return nil
}

// Destination names the server that a valid target is at. The job queue limits the workers
// that one destination can occupy.
func Destination(t *storepb.PushTarget) string {
	if u, err := url.Parse(t.GetWebPush().GetEndpoint()); err == nil && u.Host != "" {
		return strings.TrimSuffix(strings.ToLower(u.Hostname()), ".")
	}
	return serviceOf(t)
}
