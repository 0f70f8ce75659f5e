//go:build !linux

package poll

import (
	"net"
	"time"
)

// GiveUpAfter does nothing here: only Linux has what it takes.
func GiveUpAfter(net.Conn, time.Duration) error { return nil }

// LimitUnsent does nothing here either.
func LimitUnsent(net.Conn, int) error { return nil }
