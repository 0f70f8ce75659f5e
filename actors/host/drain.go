package host

import "github.com/rookery-im/rookery/actors/host/internal/outbox"

// Drain returns a function that reports whether other shards have durably taken all steps that this
// one has committed by now. If leads is false, that can no longer be known here.
func (s *Shard) Drain() func() (done, leads bool) {
	epoch, led, last := s.epoch, s.Leading(), map[*outbox.OutPair]uint64{}
	for _, p := range s.relay.outbox.Pairs {
		last[p] = p.Committed
	}
	return func() (bool, bool) {
		if !led || s.epoch != epoch {
			return false, false
		}
		for p, number := range last {
			if p.Confirmed < number {
				return false, true
			}
		}
		return true, true
	}
}

// Number returns Config.Shard.
func (s *Shard) Number() uint32 { return s.cfg.Shard }
