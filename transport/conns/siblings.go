package conns

import (
	"errors"

	"github.com/rookery-im/rookery/transport/poll"
)

// NewSiblings returns a Conns for each of a node's loops, given their handlers.
// They share one Gate, and divide the memory limits among them. The caller must Stop each.
func NewSiblings(cfg Config, handlers []Handler) ([]*Conns, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg = cfg.withDefaults()
	// A share must hold what a single connection may use.
	cfg.Unfinished = max(cfg.Unfinished/len(handlers), min(cfg.Unfinished, 2*cfg.Message))
	cfg.Unread = max(cfg.Unread/len(handlers), min(cfg.Unread, 2*cfg.PendingMax))
	all, metrics := make([]*Conns, len(handlers)), cfg.Metrics
	for i, h := range handlers {
		cfg.Metrics = metrics.Share()
		c, err := New(cfg, h)
		if err != nil {
			for _, made := range all[:i] {
				err = errors.Join(err, made.Stop())
			}
			return nil, err
		}
		all[i] = c
		c.Gate, c.siblings, c.index = all[0].Gate, all, uint64(i)
	}
	return all, nil
}

// gateID names a connection to the Gate.
func (c *Conns) gateID(id ID) uint64 { return c.index<<poll.IDBits | uint64(id) }

// evict is the Gate's Config.Evict.
func (c *Conns) evict(gateID uint64) {
	c.siblings[gateID>>poll.IDBits].evictUnauthenticated(ID(gateID & (1<<poll.IDBits - 1)))
}
