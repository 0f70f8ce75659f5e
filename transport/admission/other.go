//go:build !linux

package admission

import (
	"errors"
	"net"
	"time"
)

// newAcceptQueue needs epoll. Without it, connections wait in the kernel's queue.
func newAcceptQueue(net.Listener, queueConfig) (net.Listener, error) {
	return nil, errors.ErrUnsupported
}

// setUserTimeout does nothing: only Linux has TCP_USER_TIMEOUT.
func setUserTimeout(net.Conn, time.Duration) error { return nil }
