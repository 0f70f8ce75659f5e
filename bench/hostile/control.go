package hostile

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/rookery-im/rookery/internal/processor"
)

// Control names the attack that does nothing to the node, but uses as much CPU on sockets as a
// real attack did. The slowdown under Control comes from sharing a machine with the attacker.
// Only the slowdown beyond that is the node's.
const Control = "control"

// controlStep is short, so that the control disturbs less than the attack did. Otherwise it
// would hide the node's part.
const controlStep = time.Millisecond

// control keeps the process using the given number of cores.
func control(cores float64) Attack {
	return Attack{Name: Control, Run: func(ctx context.Context, f *Field, s *Score) error {
		// One exchange keeps less than a core busy: its ends wait for each other.
		errs := make([]error, 1+int(2*cores))
		var running sync.WaitGroup
		for i := range errs {
			running.Go(func() { errs[i] = f.exchange(ctx, cores, s) })
		}
		running.Wait()
		return errors.Join(errs...)
	}}
}

// exchange echoes bytes over loopback while the process uses less than the given cores.
func (f *Field) exchange(ctx context.Context, cores float64, s *Score) error {
	near, far, err := f.pipe(context.WithoutCancel(ctx)) // the end of the run is not an error
	if err != nil {
		return fmt.Errorf("hostile: control: %w", err)
	}
	echoed := make(chan error, 1)
	go func() {
		_, err := io.Copy(far, far)
		echoed <- err
	}()
	err = spend(ctx, cores, func() error { return bounce(near, s) })
	return errors.Join(err, near.Close(), ignoreClosed(<-echoed), far.Close())
}

// pipe returns both ends of a loopback connection.
func (f *Field) pipe(ctx context.Context) (near, far net.Conn, err error) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, f.Subnet, 0, 1)})
	if err != nil {
		return nil, nil, err
	}
	defer func() { err = errors.Join(err, l.Close()) }()
	d := net.Dialer{Timeout: time.Minute}
	if near, err = d.DialContext(ctx, "tcp", l.Addr().String()); err != nil {
		return nil, nil, err
	}
	if far, err = l.Accept(); err != nil {
		return nil, nil, errors.Join(err, near.Close())
	}
	return near, far, nil
}

// bounce sends a few bytes there and back.
func bounce(c net.Conn, s *Score) error {
	var b [256]byte
	if _, err := c.Write(b[:]); err != nil {
		return err
	}
	s.Frames.Add(1)
	s.Sent.Add(int64(len(b)))
	_, err := io.ReadFull(c, b[:])
	return err
}

// spend calls work until the context ends, whenever the process has used less than the given
// cores.
func spend(ctx context.Context, cores float64, work func() error) error {
	begin, cpu := time.Now(), processor.Time()
	for ctx.Err() == nil {
		for float64(processor.Time()-cpu) < cores*float64(time.Since(begin)) && ctx.Err() == nil {
			if err := work(); err != nil {
				return err
			}
		}
		sleep(ctx, controlStep)
	}
	return nil
}
