package media

import (
	"context"
	"errors"
	"net/http"

	"github.com/rookery-im/rookery/persistence/files"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// relay sends a file to one of its homes, which copies it to the others, so that it leaves this
// node once. It returns nil once a majority has synced it.
func (r *replicas) relay(ctx context.Context, file *storepb.MediaFile, spool *files.Spool) error {
	node, err := r.firstToAnswer(r.homes(r.cfg.View(), file.GetName()))
	if err != nil {
		return err
	}
	return r.peers.put(ctx, node, majority, file, spool.Content())
}

// firstToAnswer sends each node an empty offer. That costs a round trip, but a choice from the view
// could make an upload wait for a node that is far away, has stopped, or is behind a broken link.
func (r *replicas) firstToAnswer(nodes []string) (string, error) {
	type answer struct {
		node string
		err  error
	}
	answers := make(chan answer, len(nodes))
	for _, node := range nodes {
		r.background(func() { // the slower calls go on, because ending one would close its tunnel
			ctx, cancel := context.WithTimeout(r.ctx, peerTimeout)
			defer cancel()
			_, err := r.peers.offerOnce(ctx, node, nil)
			answers <- answer{node, err}
		})
	}

	errs := []error{errors.New("none of the nodes that store the file responds")}
	for range nodes {
		a := <-answers
		if a.err == nil {
			return a.node, nil
		}
		errs = append(errs, a.err)
	}
	return "", errors.Join(errs...)
}

// serveRelay never relays again, so nodes with different views cannot pass a file in a circle.
func (p *peers) serveRelay(w http.ResponseWriter, r *http.Request, name string) error {
	spool, err := p.receive(w, r)
	if err != nil {
		return err
	}
	file := spool.Describe()
	file.Name = name
	return p.replicas.replicate(r.Context(), file, spool)
}
