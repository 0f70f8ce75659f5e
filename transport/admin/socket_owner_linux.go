package admin

import (
	"encoding/binary"
	"errors"
	"net/netip"
	"os"

	"golang.org/x/sys/unix"
)

// The messages of sock_diag(7), each with its netlink header.
type (
	diagSocketID struct {
		SourcePort, DestinationPort [2]byte // big-endian
		Source, Destination         [16]byte
		Interface                   uint32
		Cookie                      uint64
	}
	diagRequest struct {
		Header                 unix.NlMsghdr
		Family, Protocol, _, _ uint8
		States                 uint32
		ID                     diagSocketID
	}
	diagReply struct {
		Header           unix.NlMsghdr
		_                [4]uint8
		ID               diagSocketID
		_                [3]uint32
		Owner, FileInode uint32
	}
)

var errSocketGone = errors.New("the kernel knows no such open socket")

// socketOwner returns the user who has opened a TCP socket on this machine. It asks the kernel for that
// one socket, because /proc/net/tcp lists all of the node's connections too.
func socketOwner(source, destination netip.AddrPort) (uid int, err error) {
	q := diagRequest{Family: unix.AF_INET6, Protocol: unix.IPPROTO_TCP, States: ^uint32(0)}
	q.Header = unix.NlMsghdr{Len: uint32(binary.Size(q)), Type: unix.SOCK_DIAG_BY_FAMILY, Flags: unix.NLM_F_REQUEST}
	if source.Addr().Is4() {
		q.Family = unix.AF_INET
	}
	binary.BigEndian.PutUint16(q.ID.SourcePort[:], source.Port())
	binary.BigEndian.PutUint16(q.ID.DestinationPort[:], destination.Port())
	copy(q.ID.Source[:], source.Addr().AsSlice())
	copy(q.ID.Destination[:], destination.Addr().AsSlice())
	q.ID.Cookie = ^uint64(0) // any

	reply, err := q.ask()
	if err != nil {
		return 0, err
	}
	// A socket that was closed after its request has no file, and may be reported as root's. For one that
	// is gone, the kernel reports any listener on its port.
	if reply.FileInode == 0 || reply.ID.DestinationPort != q.ID.DestinationPort {
		return 0, errSocketGone
	}
	return int(reply.Owner), nil
}

func (q diagRequest) ask() (reply diagReply, err error) {
	request, err := binary.Append(nil, binary.NativeEndian, q)
	if err != nil {
		return reply, err
	}
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return reply, os.NewSyscallError("socket", err)
	}
	defer func() { _ = unix.Close(fd) }() // nothing is left to write

	// The kernel has queued its reply when the write returns.
	if _, err := unix.Write(fd, request); err != nil {
		return reply, os.NewSyscallError("write", err)
	}
	data := make([]byte, binary.Size(reply))
	n, err := unix.Read(fd, data)
	if err != nil {
		return reply, os.NewSyscallError("read", err)
	}
	if _, err := binary.Decode(data[:n], binary.NativeEndian, &reply); err != nil || reply.Header.Type != unix.SOCK_DIAG_BY_FAMILY {
		return reply, errSocketGone
	}
	return reply, nil
}
