package membership

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"
)

// A node that has lost many members dials its seeds and only a few of them at a time.
func TestRedialsAreBounded(t *testing.T) {
	release := make(chan struct{})
	defer close(release)
	m := newTestNodes(t).start("a", 1, func(c *Config) {
		c.Seeds, c.Rejoin = []string{"seed.test:1"}, time.Hour
		for i := range 40 {
			c.Known = append(c.Known, fmt.Sprintf("member%d.test:1", i))
		}
		c.Lookup = func(context.Context, string) ([]string, error) {
			<-release
			return nil, errors.New("no such host")
		}
	})
	m.cancel() // ends the periodic dials
	m.dialAbsent(redials)
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.dialing) != 1+redials || !m.dialing["seed.test:1"] {
		t.Errorf("dialing %v", m.dialing)
	}
}
