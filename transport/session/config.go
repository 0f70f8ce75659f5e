package session

import (
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/rookery-im/rookery/internal/domain/limits"
	clientpb "github.com/rookery-im/rookery/proto/rookery/client/v1"
)

// Rate is the size of a token bucket.
type Rate struct {
	PerSecond float64
	Burst     int
}

func (r Rate) proto() *clientpb.Rate {
	return &clientpb.Rate{PerSecond: r.PerSecond, Burst: uint32(r.Burst)}
}

// Limits are the limits that a session enforces on its device.
type Limits struct {
	InFlightPerConversation int
	InFlight                int
	Sends                   Rate
	Typing                  Rate
	Watch                   Rate
	Signals                 Rate
	Frames                  Rate
	Hellos                  Rate // new sessions of one device
}

// Config configures a Gateway.
type Config struct {
	Node   string
	Limits Limits
	// Heartbeat is the default; a client may ask for any between the other two.
	Heartbeat, HeartbeatMin, HeartbeatMax time.Duration
	// Answer is how long a hello or a send may wait for its response before the connection is
	// closed.
	Answer time.Duration
	// HighWater is the number of unsent bytes at a connection above which no entries are pushed to
	// it.
	HighWater int
}

// DefaultConfig returns the default configuration.
func DefaultConfig() Config {
	return Config{
		Limits: Limits{
			InFlightPerConversation: limits.InFlightPerConversation,
			InFlight:                limits.InFlight,
			Sends:                   Rate{128, 1024},
			Typing:                  Rate{8, 64},
			Watch:                   Rate{8, 64},
			Signals:                 Rate{64, 512},
			Frames:                  Rate{2048, 8192},
			Hellos:                  Rate{10, 100},
		},
		Heartbeat: limits.HeartbeatDefault, HeartbeatMin: limits.HeartbeatMin, HeartbeatMax: limits.HeartbeatMax,
		// Checked four times a second; answered or closed within 5 s.
		Answer:    limits.AnswerTimeout - time.Second,
		HighWater: limits.PageBytes,
	}
}

// Named returns c with the node's name set.
func (c Config) Named(node string) Config {
	c.Node = node
	return c
}

// Validate reports every invalid setting.
func (c Config) Validate() error {
	var errs []error
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf("session: "+format, args...))
		}
	}
	check(c.Limits.InFlight > 0, "in-flight sends: %d must be above 0", c.Limits.InFlight)
	check(c.Limits.InFlightPerConversation > 0, "in-flight sends of a conversation: %d must be above 0", c.Limits.InFlightPerConversation)
	check(c.HeartbeatMin > 0 && c.HeartbeatMin <= c.Heartbeat && c.Heartbeat <= c.HeartbeatMax,
		"heartbeat: %v is not between %v and %v", c.Heartbeat, c.HeartbeatMin, c.HeartbeatMax)
	check(c.Answer > 0, "answer timeout: %v must be above 0", c.Answer)
	check(c.HighWater > 0, "high water: %d must be above 0", c.HighWater)
	for name, r := range map[string]Rate{
		"sends": c.Limits.Sends, "typing": c.Limits.Typing, "watch": c.Limits.Watch, "signals": c.Limits.Signals, "frames": c.Limits.Frames, "hellos": c.Limits.Hellos,
	} {
		check(r.PerSecond > 0 && r.Burst > 0, "rate of %s: %v per second, burst %d: must be above 0", name, r.PerSecond, r.Burst)
	}
	return errors.Join(errs...)
}

// heartbeat returns the requested heartbeat, kept within the bounds.
func (c Config) heartbeat(wish *durationpb.Duration) time.Duration {
	if wish == nil || wish.AsDuration() <= 0 {
		return c.Heartbeat
	}
	return min(max(wish.AsDuration(), c.HeartbeatMin), c.HeartbeatMax)
}

// proto returns the limits as welcome shows them.
func (l Limits) proto() *clientpb.Limits {
	return &clientpb.Limits{
		Payload: limits.Payload, DevicePayloads: limits.DevicePayloads, Message: limits.Message,
		InFlightPerConversation: uint32(l.InFlightPerConversation), InFlight: uint32(l.InFlight),
		Watched: limits.Watched, Signal: limits.Signal,
		Sends: l.Sends.proto(), Typing: l.Typing.proto(), Watch: l.Watch.proto(), Signals: l.Signals.proto(), Frames: l.Frames.proto(),
	}
}
