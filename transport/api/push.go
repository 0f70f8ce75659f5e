package api

import (
	"net/http"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/plaintext"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
	"github.com/rookery-im/rookery/transport/push"
)

// pushAPI serves the calls for push targets.
type pushAPI struct{ Sender *push.Sender }

func (a *pushAPI) pushRoutes() routes {
	gate := fromLevel(feature.Jobs, "push")
	return routes{
		"GET /v1/push/vapid": authenticated(gate(a.vapidKey)),
		"PUT /v1/push":       authenticatedChange(gate(a.putPushTarget)),
		"DELETE /v1/push":    authenticatedChange(gate(func(c *call) (reply, *nodepb.Fault) { return setPushTarget(c, nil) })),
	}
}

// vapidKey: GET /v1/push/vapid.
func (a *pushAPI) vapidKey(*call) (reply, *nodepb.Fault) {
	key := a.Sender.VAPIDPublicKey()
	if key == "" {
		return reply{}, fault.New(fault.Unavailable, "", "this node does not have the cluster's VAPID key yet")
	}
	return object(http.StatusOK, map[string]string{"publicKey": key})
}

// putPushTarget: PUT /v1/push.
func (a *pushAPI) putPushTarget(c *call) (reply, *nodepb.Fault) {
	target, f := readPushTarget(c)
	if f != nil {
		return reply{}, f
	}
	if err := a.Sender.Check(target); err != nil {
		return reply{}, fault.New(fault.InvalidArgument, "", "%v", err)
	}
	if err := a.Sender.Configured(target); err != nil {
		return reply{}, fault.New(fault.FailedPrecondition, "", "%v", err)
	}
	target.Destination = push.Destination(target)
	return setPushTarget(c, target)
}

func setPushTarget(c *call, target *storepb.PushTarget) (reply, *nodepb.Fault) {
	q := c.ownRequest()
	q.Body = &nodepb.Ask_SetPushTarget{SetPushTarget: &nodepb.SetPushTarget{Target: target}}
	return c.confirm(q)
}

func readPushTarget(c *call) (*storepb.PushTarget, *nodepb.Fault) {
	var (
		web, apns, fcm = &storepb.WebPushTarget{}, &storepb.ApnsTarget{}, &storepb.FcmTarget{}
		p256dh, auth   string
		expiration     uint64 // ignored: the push service answers 404 or 410 after it
	)
	given, f := c.readOneOf("webPush, apns and fcm", fields{
		"webPush": fields{"endpoint": &web.Endpoint, "expirationTime": &expiration, "keys": fields{"p256dh": &p256dh, "auth": &auth}},
		"apns":    fields{"token": &apns.Token, "sandbox": &apns.Sandbox},
		"fcm":     fields{"token": &fcm.Token},
	})
	switch {
	case f != nil:
		return nil, f
	case given == "apns":
		return &storepb.PushTarget{Service: &storepb.PushTarget_Apns{Apns: apns}}, nil
	case given == "fcm":
		return &storepb.PushTarget{Service: &storepb.PushTarget_Fcm{Fcm: fcm}}, nil
	}
	// Android's encoder breaks lines, which protobuf's JSON mapping would refuse.
	var err error
	if web.P256Dh, err = plaintext.Base64(p256dh); err != nil {
		return nil, invalid("webPush.keys.p256dh", "must be base64url")
	}
	if web.Auth, err = plaintext.Base64(auth); err != nil {
		return nil, invalid("webPush.keys.auth", "must be base64url")
	}
	return &storepb.PushTarget{Service: &storepb.PushTarget_WebPush{WebPush: web}}, nil
}
