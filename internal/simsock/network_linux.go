package simsock

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"sync/atomic"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	firstAddress = 127<<24 | 128<<16 // of connection 0
	addresses    = 1<<23 - 1         // number of addresses from firstAddress on, excluding the broadcast address
	firstFD      = 1 << 30           // of socket 0; above the kernel's highest descriptor
	pollersMax   = 256               // in the life of a network
	// spare connections keep Reserve from returning an address whose handshake is still under way.
	spare      = 1 << 16
	memoryName = "memory"
)

// header begins the shared memory. The sockets follow, and then the cells of each poller's queue.
type header struct {
	queues   [pollersMax]queue
	pollers  atomic.Uint32 // made so far
	reserved atomic.Uint32 // connections that Reserve has looked at
	_        [56]byte      // the sockets begin on a cache line
}

const (
	headerBytes = int(unsafe.Sizeof(header{}))
	// mappedPerSocket is mostly address space: a page takes memory only once it is used.
	mappedPerSocket = int(unsafe.Sizeof(socket{}) + pollersMax*unsafe.Sizeof(atomic.Uint32{}))
)

// network is one process's view of the shared memory.
type network struct {
	*header
	sockets []socket // 2n and 2n+1 are the ends of connection n
	cells   []atomic.Uint32

	memory []byte
	pipes  []int // by poller: readable while its queue has entries
}

// joined is global, as the kernel's table of descriptors is.
var joined atomic.Pointer[network]

// Create makes a network in an empty directory. Processes can join it until the result is closed.
func Create(dir string, clients int) (io.Closer, error) {
	if clients > ClientsMax {
		return nil, fmt.Errorf("simsock: %d clients are more than the limit of %d", clients, ClientsMax)
	}
	// Unlike a file in /dev/shm, this memory has no quota, and is freed however its processes end.
	fd, err := unix.MemfdCreate("simsock", unix.MFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("simsock: memfd_create: %w", err)
	}
	file := os.NewFile(uintptr(fd), memoryName)

	connections := min(2*clients+spare, addresses) // a client may reconnect before the server has closed its previous socket
	err = errors.Join(
		file.Truncate(int64(headerBytes)+2*int64(connections)*int64(mappedPerSocket)),
		os.Symlink(fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), fd), filepath.Join(dir, memoryName)))
	for i := 0; i < pollersMax && err == nil; i++ {
		err = unix.Mkfifo(pipePath(dir, i), 0o600)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("simsock: create: %w", err), file.Close())
	}
	return file, nil
}

func pipePath(dir string, poller int) string { return filepath.Join(dir, fmt.Sprint("pipe", poller)) }

// Join gives this process the network in a directory. The caller may close the result once no
// goroutine uses a socket or a Poller.
func Join(dir string) (io.Closer, error) {
	n, err := mapNetwork(filepath.Join(dir, memoryName))
	if err != nil {
		return nil, fmt.Errorf("simsock: join: %w", err)
	}
	for i := range pollersMax {
		fd, err := unix.Open(pipePath(dir, i), unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("simsock: open %s: %w", pipePath(dir, i), err), n.Close())
		}
		n.pipes = append(n.pipes, fd)
	}
	if !joined.CompareAndSwap(nil, n) {
		return nil, errors.Join(errors.New("simsock: this process has joined a network already"), n.Close())
	}
	return n, nil
}

func mapNetwork(path string) (*network, error) {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	count := (int(info.Size()) - headerBytes) / mappedPerSocket
	if count < spare {
		return nil, fmt.Errorf("%s is too small to be a network", path)
	}

	memory, err := unix.Mmap(int(file.Fd()), 0, int(info.Size()), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		return nil, os.NewSyscallError("mmap", err)
	}
	cellsAt := headerBytes + count*int(unsafe.Sizeof(socket{}))
	return &network{
		memory:  memory,
		header:  (*header)(unsafe.Pointer(&memory[0])),
		sockets: unsafe.Slice((*socket)(unsafe.Pointer(&memory[headerBytes])), count),
		cells:   unsafe.Slice((*atomic.Uint32)(unsafe.Pointer(&memory[cellsAt])), count*pollersMax),
	}, nil
}

func (n *network) Close() error {
	joined.CompareAndSwap(n, nil)
	errs := []error{unix.Munmap(n.memory)}
	for _, fd := range n.pipes {
		errs = append(errs, unix.Close(fd))
	}
	return errors.Join(errs...)
}

// Reserve returns the source address for a new connection. It reuses addresses as late as it can,
// so a reservation that is never opened needs no release.
func Reserve() (source [4]byte, err error) {
	n := joined.Load()
	connections := uint32(len(n.sockets) / 2)
	for range connections {
		i := (n.reserved.Add(1) - 1) % connections
		if client, server := &n.sockets[2*i], &n.sockets[2*i+1]; client.isFree() && server.isFree() {
			client.reset()
			server.reset()
			binary.BigEndian.PutUint32(source[:], firstAddress+i)
			return source, nil
		}
	}
	return source, fmt.Errorf("simsock: all %d connections are in use", connections)
}

// Side is one end of a connection.
type Side uint32

// The two sides.
const (
	Client Side = iota
	Server
)

// Open returns the descriptor of one end of the connection that comes from an address. It returns
// false if that is no reserved address of this process's network.
func Open(source netip.Addr, side Side) (fd int, ok bool) {
	n := joined.Load()
	if n == nil || !source.Unmap().Is4() {
		return -1, false
	}
	address := source.As4()
	connection := binary.BigEndian.Uint32(address[:]) - firstAddress
	if connection >= uint32(len(n.sockets)/2) {
		return -1, false
	}
	i := 2*connection + uint32(side)
	return firstFD + int(i), n.sockets[i].state.CompareAndSwap(stateReserved, stateOpen)
}

// Is reports whether a descriptor is that of a simulated socket.
func Is(fd int) bool { return fd >= firstFD }
