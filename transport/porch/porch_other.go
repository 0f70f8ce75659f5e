//go:build !linux

package porch

import (
	"errors"
	"net"
)

// Before fails with errors.ErrUnsupported: there is no epoll here.
func Before(net.Listener, Config) (net.Listener, error) { return nil, errors.ErrUnsupported }
