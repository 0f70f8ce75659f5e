package bridge

import (
	"context"
	"net"
	"sync"
	"syscall"

	"github.com/rookery-im/rookery/client"
)

// marker is Library.MarkDescriptor, and may be nil.
type marker func(descriptor uintptr, open bool)

// add marks a descriptor. Call the result before closing it, because its number is then reused.
func (mark marker) add(descriptor uintptr) (remove func()) {
	if mark == nil {
		return func() {}
	}
	mark(descriptor, true)
	return sync.OnceFunc(func() { mark(descriptor, false) })
}

type markedStore struct {
	*client.FileStore
	unmark func()
}

func (mark marker) openStore(path string) (client.Store, error) {
	if path == ":memory:" {
		return client.NewMemoryStore(), nil
	}
	store, err := client.OpenFileStore(path)
	if err != nil {
		return nil, err
	}
	store.MarkFile(mark.add)
	return markedStore{store, mark.add(store.LockDescriptor())}, nil
}

func (s markedStore) Close() error {
	s.unmark()
	return s.FileStore.Close()
}

type markedConn struct {
	net.Conn
	unmark func()
}

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

func (mark marker) dialer(dial dialFunc) dialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		marked := &markedConn{Conn: conn}
		raw, err := conn.(syscall.Conn).SyscallConn()
		if err == nil {
			err = raw.Control(func(descriptor uintptr) { marked.unmark = mark.add(descriptor) })
		}
		if err != nil {
			conn.Close()
			return nil, err
		}
		return marked, nil
	}
}

func (c *markedConn) Close() error {
	c.unmark()
	return c.Conn.Close()
}
