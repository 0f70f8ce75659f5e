package scenario

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/rookery-im/rookery/bench/load"
	"github.com/rookery-im/rookery/bench/machine"
	"github.com/rookery-im/rookery/bench/target"
)

// workerMemory keeps the garbage of fifty workers from filling the machine.
const workerMemory = "GOMEMLIMIT=64MiB"

// grow adds sessions in steps, until there are enough or Result.StoppedBy has a reason. Each step
// is prepared while the previous one connects.
func (m *millionRun) grow(ctx context.Context) error {
	w, r := m.world, m.result
	capacity := m.capacity(w.env.Descriptors)
	connecting := 0 // sessions of the newest worker
	for n := 0; n < m.Sessions; n += connecting {
		if r.StoppedBy = m.reasonToStop(); r.StoppedBy != "" {
			break
		}
		size := min(stepMost, m.Sessions-n, capacity-n%capacity)
		if err := m.prepare(ctx, size, capacity < m.Sessions && n%capacity == 0); err != nil {
			r.StoppedBy = "a step failed"
			r.Invalidate("a step failed: %v", err)
			if n == 0 {
				return err
			}
			break
		}
		if err := m.connected(ctx, connecting); err != nil || r.StoppedBy != "" {
			return err
		}
		// A lost session stays away, because reconnecting would add to the overload.
		if _, err := w.fleet[len(m.sizes)].Do(ctx, load.Order{Connect: &load.Connect{AtOnce: min(w.env.AtOnce, handshakesMost)}}); err != nil {
			return err
		}
		connecting = size
	}
	return m.connected(ctx, connecting)
}

// handshakesMost is low because each handshake under way takes memory that a gateway returns only slowly.
const handshakesMost = 400

func (m *millionRun) reasonToStop() string {
	switch {
	case time.Since(m.began).Seconds() > growShare*m.Within.Seconds():
		return fmt.Sprintf("the remaining time of --within %v is reserved for sending the messages", m.Within)
	case len(m.world.fleet) == stepsMost:
		return fmt.Sprintf("a run has at most %d steps; raise the open file limit or --per-gateway", stepsMost)
	}
	return m.guard.exhausted()
}

// prepare creates the users and the worker of a step, and perhaps a gateway. The step uses the
// newest server.
func (m *millionRun) prepare(ctx context.Context, size int, newGateway bool) error {
	w, env := m.world, m.world.env
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	prefix, run, err := newRun()
	if err != nil {
		return err
	}
	var (
		starting   sync.WaitGroup
		gateway    *target.Node
		gatewayErr error
	)
	if newGateway {
		starting.Go(func() { gateway, gatewayErr = env.Node.StartGateway(ctx) })
	}
	users, err := env.Node.MakeUsers(ctx, prefix, size, 1, func(int) {})
	starting.Wait()
	if gateway != nil {
		env.Node.Others = append(env.Node.Others, gateway)
		m.guard.pids = append(m.guard.pids, gateway.About.PID)
	}
	if err := errors.Join(err, gatewayErr); err != nil {
		return err
	}
	servers := env.Node.Addresses()
	setup := load.Setup{
		Targets: servers[len(servers)-1:], Run: run, FirstFlow: uint32(w.total), Users: appendUsers(nil, users), Payload: env.Payload, PayloadMax: env.PayloadMax,
		Subnet: byte(1 + len(w.fleet)), Seed: env.Seed, AckDelay: env.AckDelay, AckEach: env.AckEach,
	}
	for u := range size {
		setup.Flows = append(setup.Flows, load.Flow{User: u, To: u ^ 1})
	}
	cmd := env.Spawn()
	cmd.Env = append(cmd.Environ(), workerMemory)
	worker, err := load.StartRemote(cmd)
	if err != nil {
		return err
	}
	if _, err := worker.Do(ctx, load.Order{Setup: &setup}); err != nil {
		return errors.Join(err, worker.Close())
	}
	w.fleet, w.total = append(w.fleet, worker), w.total+size
	m.guard.pids = append(m.guard.pids, cmd.Process.Pid)
	return nil
}

// connected waits for the step that is connecting, if there is one, and checks the earlier ones.
func (m *millionRun) connected(ctx context.Context, size int) error {
	if size == 0 {
		return nil
	}
	w := m.world
	step := w.fleet[len(m.sizes):][:1]
	ok, err := awaitStep(ctx, step, func(s load.Status) bool { return s.Live == s.Wanted })
	if err != nil {
		return err
	}
	if !ok {
		m.result.StoppedBy = fmt.Sprintf("a step did not connect within %v", stepTimeout)
		_, err := step.All(ctx, load.Order{Cut: &load.Cut{}})
		return err
	}
	m.sizes, w.devs = append(m.sizes, size), w.devs+size
	workers, workersErr := w.fleet.Status(ctx)
	servers, serversErr := w.env.Node.Process(nil)
	system, err := machine.ReadSystem()
	if err := errors.Join(workersErr, serversErr, err); err != nil {
		return err
	}
	m.guard.measureHolding(time.Now(), system.Busy+system.Steal-servers.CPU-workers.CPU, machine.ReadProcess)
	m.progress(w.devs, fmt.Sprintf("sessions; earlier steps use %.2f cores", m.guard.holding))
	if workers.Lost > 0 {
		m.result.StoppedBy = "connections were lost"
	}
	return nil
}
