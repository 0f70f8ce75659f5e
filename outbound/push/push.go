package push

import (
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/outbound/streak"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// DefaultContact identifies the sender to Web Push services if the operator names no contact.
// Apple refuses a request without one.
const DefaultContact = "https://github.com/rookery-im/rookery"

// Config configures a Sender. A zero field means its default.
type Config struct {
	Guard Guard
	// VAPIDKey returns the cluster's key, or nil while there is none. Any goroutine may call it.
	VAPIDKey func() *ecdsa.PrivateKey
	// VAPIDPublicKey, if set, returns its public half, which is all that a gateway has.
	VAPIDPublicKey func() []byte
	// Contact is a mailto: or https: URL at which Web Push services can reach the operator.
	Contact string
	// APNs and FCM are off if they are nil.
	APNs *APNsConfig
	FCM  *FCMConfig
	// AwaitsAPNs and AwaitsFCM mean that the cluster uses a service. Without its key, this node still
	// takes its targets, and their notifications wait.
	AwaitsAPNs, AwaitsFCM bool

	Timeout  time.Duration  // of one attempt
	RootCAs  *x509.CertPool // default: the system's
	Resolver *net.Resolver  // of Web Push endpoints; default: the system's
	Now      func() time.Time
	Registry prometheus.Registerer
}

// Notification tells a device that something waits. It has no content.
type Notification struct {
	// User and Device are the recipient.
	User   string
	Device uint32
	// Conversation is the id of the other user or of the group.
	Conversation string
	// Call means an incoming call instead of a message.
	Call   bool
	Urgent bool
	// Mention means that a message in the group names the user.
	Mention bool
	// Badge is how many messages the user has not read.
	Badge uint32
	// BadgeOnly updates the badge and shows nothing. It has no conversation.
	BadgeOnly bool
	// AlertWaits means that the service may still hold an alert for the device.
	AlertWaits bool
	// Expires is when the notification becomes useless.
	Expires time.Time
}

// payload is what the app receives, the same JSON by every service.
type payload struct {
	Type         string            `json:"type"`
	User         string            `json:"user"`
	Device       uint32            `json:"device"`
	Conversation map[string]string `json:"conversation,omitempty"`
	Badge        uint32            `json:"badge"`
	Urgent       bool              `json:"urgent,omitempty"`
	Mention      bool              `json:"mention,omitempty"`
}

func (n Notification) payload() payload {
	p := payload{Type: "message", User: n.User, Device: n.Device, Conversation: map[string]string{"user": n.Conversation}, Badge: n.Badge, Urgent: n.Urgent, Mention: n.Mention}
	if strings.HasPrefix(n.Conversation, ident.GroupPrefix) {
		p.Conversation = map[string]string{"group": n.Conversation}
	}
	if n.Call {
		p.Type = "call"
	} else if n.BadgeOnly {
		p.Type, p.Conversation = "badge", nil
	}
	return p
}

// timeToLive is how many whole seconds a service may keep the notification.
func (n Notification) timeToLive(now time.Time) int64 {
	return int64(min(max(n.Expires.Sub(now), 0), limits.PushTimeToLive) / time.Second)
}

// Outcome classifies an attempt. Its value is the label in the metrics.
type Outcome string

// The outcomes.
const (
	Sent      Outcome = "sent"      // the service has accepted the notification
	Retry     Outcome = "retry"     // a later attempt may succeed
	Gone      Outcome = "gone"      // the target is dead and must be dropped
	Refused   Outcome = "refused"   // a retry would fail too, but the fault may be the operator's, so the target stays
	Forbidden Outcome = "forbidden" // Guard refused the address
	Expired   Outcome = "expired"   // nothing was sent
)

// Result is the result of an attempt.
type Result struct {
	Outcome Outcome
	// RetryAfter is the least delay that the service asks for.
	RetryAfter time.Duration
	// Err is the cause, and may be logged. It is nil for Sent and Expired.
	Err error
	// Host is what the attempt has shown about the host of a Web Push endpoint.
	Host Host

	renewed bool // the service refused this node's credential, and the next request gets a new one
}

// The services, as the metrics name them.
const (
	serviceWebPush = "webpush"
	serviceAPNs    = "apns"
	serviceFCM     = "fcm"
)

// Sender sends notifications. Any goroutine may call its methods.
type Sender struct {
	cfg      Config
	web      *webPush
	apns     *apns // nil if it is off
	fcm      *fcm  // nil if it is off
	attempts *prometheus.CounterVec

	apnsFailures, fcmFailures streak.Failures
}

// New returns a Sender. It opens no connection before the first notification.
func New(cfg Config) *Sender {
	s := &Sender{}
	s.attempts = promauto.With(cfg.Registry).NewCounterVec(prometheus.CounterOpts{
		Name: "rookery_push_attempts_total", Help: "Attempts to send a push notification, by service (webpush, apns or fcm) and outcome.",
	}, []string{"service", "outcome"})
	for _, service := range []string{serviceWebPush, serviceAPNs, serviceFCM} {
		for _, outcome := range []Outcome{Sent, Retry, Gone, Refused, Forbidden, Expired} {
			s.attempts.WithLabelValues(service, string(outcome))
		}
	}
	return s.With(cfg)
}

// With returns a Sender with another configuration, and the same metrics.
func (s *Sender) With(cfg Config) *Sender {
	cfg.Contact, cfg.Timeout = cmp.Or(cfg.Contact, DefaultContact), cmp.Or(cfg.Timeout, limits.PushTimeout)
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.VAPIDKey == nil {
		cfg.VAPIDKey = func() *ecdsa.PrivateKey { return nil }
	}
	next := &Sender{cfg: cfg, web: newWebPush(cfg), attempts: s.attempts}
	if cfg.APNs != nil {
		next.apns = newAPNs(cfg)
	}
	if cfg.FCM != nil {
		next.fcm = newFCM(cfg)
	}
	return next
}

// Send makes one attempt. If the service refuses this node's token, that includes a request with a new one.
func (s *Sender) Send(ctx context.Context, target *storepb.PushTarget, n Notification) Result {
	service := serviceOf(target)
	if service == "" {
		return Result{Outcome: Refused, Err: errors.New("the target belongs to a service that this version does not know")}
	}
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Timeout)
	defer cancel()
	var r Result
	switch err := s.Configured(target); {
	case err != nil:
		r = Result{Outcome: Refused, Err: err}
	case !n.Expires.After(s.cfg.Now()):
		r = Result{Outcome: Expired}
	case service == serviceAPNs && s.apns == nil, service == serviceFCM && s.fcm == nil:
		r = Result{Outcome: Retry, Err: errors.New(service + ": this node has no key configured for this push service")}
	case service == serviceWebPush:
		r = s.web.send(ctx, target.GetWebPush(), n)
	case service == serviceAPNs:
		if r = s.apns.send(ctx, target, n); r.renewed {
			r = s.apns.send(ctx, target, n)
		}
		s.apnsFailures.Note(r.serviceErr(service))
	default:
		if r = s.fcm.send(ctx, target.GetFcm(), n); r.renewed {
			r = s.fcm.send(ctx, target.GetFcm(), n)
		}
		s.fcmFailures.Note(r.serviceErr(service))
	}
	s.attempts.WithLabelValues(service, string(r.Outcome)).Inc()
	return r
}

// serviceErr is nil if the service has worked, even by finding the target dead.
func (r Result) serviceErr(service string) error {
	if r.Err == nil || r.Outcome == Gone {
		return nil
	}
	return fmt.Errorf("%s: %w", service, r.Err)
}

// Outage returns the last error while APNs or FCM takes no notifications. Web Push has no single service.
func (s *Sender) Outage() error { return cmp.Or(s.apnsFailures.Err(), s.fcmFailures.Err()) }

// Close closes the connections that no call of Send is using.
func (s *Sender) Close() {
	for _, client := range s.web.clients {
		client.CloseIdleConnections()
	}
	if s.apns != nil {
		s.apns.client.CloseIdleConnections()
	}
	if s.fcm != nil {
		s.fcm.client.CloseIdleConnections()
	}
}
