package agent

import (
	"context"
	"strings"
	"time"

	"github.com/rookery-im/rookery/cluster/control"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// KeyList is the response of GET /v1/keys.
type KeyList struct {
	Keys []KeyInfo `json:"keys"` // oldest first
}

// KeyInfo describes a key whose tokens are valid.
type KeyInfo struct {
	ID        string    `json:"id"` // the kid of its tokens
	CreatedAt time.Time `json:"createdAt"`
	Signing   bool      `json:"signing"` // it signs new tokens
}

// Keys lists the keys whose tokens this node accepts. Any goroutine may call it.
func (a *Agent) Keys() (KeyList, error) {
	v := a.View()
	signing, ok := v.Signing()
	if !ok {
		return KeyList{}, ErrJoining
	}
	var list KeyList
	for _, k := range v.Keys() {
		list.Keys = append(list.Keys, KeyInfo{k.ID, k.CreatedAt.UTC(), k.ID == signing.ID})
	}
	return list, nil
}

// RotateKey creates the next token signing key. The loop must not call it.
func (a *Agent) RotateKey(ctx context.Context) error {
	_, err := a.Call(ctx, &controlpb.Request{Body: &controlpb.Request_Rotate{Rotate: &controlpb.Empty{}}})
	return err
}

// RetireKey makes every node refuse the tokens of a key. The loop must not call it.
func (a *Agent) RetireKey(ctx context.Context, id string) error {
	if a.View() == nil {
		return ErrJoining
	}
	if err := control.CanRetireKeys(a.Level()); err != nil {
		return err // the leader may not know the request
	}
	id = strings.ToValidUTF8(id, "?") // protobuf encodes nothing else
	_, err := a.Call(ctx, &controlpb.Request{Body: &controlpb.Request_RetireKey{RetireKey: id}})
	return err
}

// noteRetiredKeys calls Config.OnKeyRetired if a key of the old view is not in the new one.
func (a *Agent) noteRetiredKeys(old, v *control.View) {
	var retired []string
	for _, k := range old.Keys() {
		if _, ok := v.Lookup(k.ID); !ok {
			retired = append(retired, k.ID)
		}
	}
	if len(retired) > 0 {
		a.log.Info("a signing key was retired; every client must reconnect and present its token again", "ids", retired)
		a.cfg.OnKeyRetired()
	}
}
