package accounts

import (
	"crypto/sha256"
	"encoding/hex"

	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	"github.com/rookery-im/rookery/transport/api/rest"
)

// serverID names this installation to clients, or is empty until the cluster has its keys. It comes from the
// VAPID key, because a restore changes the cluster's id, and signing keys are retired.
func (a *API) serverID() string {
	key := a.VAPIDPublicKey()
	if key == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(key))
	return hex.EncodeToString(sum[:12])
}

// namingOtherServer changes the refusal of a device that is from another server. Its client would
// otherwise take it for unlinked, and erase it. Valid credentials pass with any id.
func (a *API) namingOtherServer(next rest.Handler) rest.Handler {
	return func(c *rest.Call) (rest.Reply, *nodepb.Fault) {
		reply, f := next(c)
		if id := c.R.URL.Query().Get("serverId"); rest.HasCode(f, fault.Unauthenticated) && id != "" && id != a.serverID() {
			f = fault.New(fault.Unauthenticated, fault.ReasonOtherServer, "the device is from another server: the URL is wrong, or this server has started without its data")
		}
		return reply, f
	}
}
