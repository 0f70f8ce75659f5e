package agent

import (
	"context"
	"errors"
	"net"

	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// Media is the node's store of media files. Its methods must not block the loop.
type Media interface {
	// Report describes the files, for the cluster's status and for removals.
	Report() *controlpb.MediaReport
	// ViewChanged is called with each new view.
	ViewChanged()
	// Tunneled takes a connection from another node, off the loop.
	Tunneled(net.Conn)
}

// SetMedia must be called before the loop runs.
func (a *Agent) SetMedia(m Media) { a.media = m }

// Tunnel opens a connection to another node's Media. Any goroutine but the loop may call it.
func (a *Agent) Tunnel(ctx context.Context, node string, readAhead int32) (net.Conn, error) {
	links := a.network.sharedLinks.Load()
	if links == nil {
		return nil, errors.New("this node has no links to other nodes")
	}
	return links.Tunnel(ctx, node, readAhead)
}
