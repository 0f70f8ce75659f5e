package target

import (
	"context"
	"errors"
	"path/filepath"
	"runtime"

	"github.com/rookery-im/rookery/bench/load/endpoint"
	"github.com/rookery-im/rookery/bench/relay"
)

// Relay starts the relay of `bench floor` in place of a node, by the Binary, Dir, TLS and Died of cfg.
// Of the admin API, it has only Ready and Metrics.
func Relay(ctx context.Context, cfg SelfConfig) (*Node, error) {
	o, address, err := newOwn("the relay", cfg)
	if err != nil {
		return nil, err
	}
	o.args = []string{"bench", relay.Command, address, filepath.Join(o.dir, "messages")}
	if cfg.TLS {
		o.args = append(o.args, relay.WithTLS)
	}
	n := &Node{Here: true, own: o, About: About{Version: "relay", Go: runtime.Version(), Data: o.dir}}
	n.SetEndpoints(endpoint.Own(address, cfg.TLS))
	n.Admin = n.as("")
	if err := n.Start(ctx); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}
