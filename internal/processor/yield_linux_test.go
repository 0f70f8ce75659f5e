package processor

import (
	"errors"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"testing"

	"golang.org/x/sys/unix"
)

// Who yields with one thread only takes the processor from those whose slowness is
// measured. The test itself is not to yield, so a process of
// its own is asked.
func TestYieldWithAllThreads(t *testing.T) {
	if elsewhere(t) {
		return
	}
	moreThreads(t)
	if err := errors.Join(Lead(), Yield()); err != nil {
		t.Fatal(err)
	}
	wantPolicies(t, unix.SCHED_IDLE, unix.SCHED_IDLE)
	for id, a := range threads(t) {
		if a.Runtime == uint64(longSlice) {
			t.Errorf("thread %d has kept its long slice", id)
		}
	}
}

// Threads that are made later, the leader asking for them, give way to it as well.
func TestLead(t *testing.T) {
	if elsewhere(t) {
		return
	}
	moreThreads(t)
	second := make(chan int)
	go func() {
		if err := Second(); err != nil {
			t.Error(err)
		}
		moreThreads(t)
		second <- unix.Gettid()
		<-t.Context().Done()
	}()
	helper := <-second
	if err := Lead(); err != nil {
		t.Fatal(err)
	}
	moreThreads(t)
	wantPolicies(t, unix.SCHED_NORMAL, unix.SCHED_BATCH)
	all := threads(t)
	own := all[unix.Gettid()]
	for id, a := range all {
		leads := id == unix.Gettid() || id == helper
		// A kernel without slices of one's own says 0 of all.
		if own.Nice < nicest && leads != (a.Nice == own.Nice) || own.Runtime != 0 && leads != (a.Runtime == own.Runtime) {
			t.Errorf("thread %d has %+v, the leader %+v", id, a, own)
		}
	}
}

// elsewhere runs the test in a process of its own, unless this is that.
func elsewhere(t *testing.T) bool {
	const inside = "ROOKERY_TEST_YIELD"
	if os.Getenv(inside) != "" {
		return false
	}
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$") //nolint:gosec // this program
	cmd.Env = append(os.Environ(), inside+"=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	return true
}

func moreThreads(t *testing.T) {
	ready := make(chan struct{})
	for range 4 {
		go func() {
			runtime.LockOSThread()
			ready <- struct{}{}
			<-t.Context().Done()
		}()
		<-ready
	}
}

func threads(t *testing.T) map[int]*unix.SchedAttr {
	tasks, err := os.ReadDir("/proc/self/task")
	if err != nil || len(tasks) < 5 {
		t.Fatalf("%d threads, %v", len(tasks), err)
	}
	all := map[int]*unix.SchedAttr{}
	for _, task := range tasks {
		id, _ := strconv.Atoi(task.Name())
		if all[id], err = unix.SchedGetAttr(id, 0); err != nil {
			t.Fatalf("thread %d: %v", id, err)
		}
	}
	return all
}

func wantPolicies(t *testing.T, own, others uint32) {
	for id, a := range threads(t) {
		want := others
		if id == unix.Gettid() {
			want = own
		}
		if a.Policy != want {
			t.Errorf("thread %d: %+v", id, a)
		}
	}
}
