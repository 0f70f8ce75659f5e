//go:build linux && amd64

package harness

import (
	"bytes"
	"debug/elf"
	endian "encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"
)

// WallClock lets a test set the wall clock of one process. The machine's clock and the process's
// monotonic clock are unaffected. A static binary reads the time through the vDSO, a page of kernel
// code in its own memory. Before the process runs its first instruction, WallClock overwrites
// clock_gettime there with a version that adds an offset.
type WallClock struct {
	T      *testing.T
	Offset time.Duration
	memory string // /proc/PID/mem
	at     int64  // address of the offset, which is in seconds
}

// gettime is what takes the place of clock_gettime(edi clock, rsi *timespec).
var gettime = []byte{
	0xb8, 228, 0, 0, 0, //                mov eax, SYS_clock_gettime
	0x0f, 0x05, //                        syscall
	0x85, 0xff, //                        test edi, edi
	0x75, 0x0a, //                        jne done; it is not CLOCK_REALTIME
	0x48, 0x8b, 0x0d, 0x06, 0, 0, 0, //   mov rcx, [offset]
	0x48, 0x01, 0x0e, //                  add [rsi], rcx
	0xc3,       //                  done: ret
	0x90, 0x90, // offset follows, 8 bytes
}

// Start starts the command, and patches its process to read the time from this clock.
func (w *WallClock) Start(cmd *exec.Cmd) error {
	runtime.LockOSThread() // a process is traced by a thread
	defer runtime.UnlockOSThread()
	cmd.SysProcAttr.Ptrace = true
	if err := cmd.Start(); err != nil {
		return err
	}
	pid := cmd.Process.Pid
	var status syscall.WaitStatus
	if _, err := syscall.Wait4(pid, &status, 0, nil); err != nil || !status.Stopped() {
		return fmt.Errorf("the process did not stop at its start: %v %#x", err, status)
	}
	return errors.Join(w.patch(pid), syscall.PtraceDetach(pid))
}

// patch overwrites clock_gettime in a stopped process.
func (w *WallClock) patch(pid int) error {
	maps, err := os.ReadFile(fmt.Sprintf("/proc/%d/maps", pid))
	if err != nil {
		return err
	}
	var from, to int64
	for line := range strings.Lines(string(maps)) {
		if strings.HasSuffix(strings.TrimSpace(line), "[vdso]") {
			if _, err := fmt.Sscanf(line, "%x-%x", &from, &to); err != nil {
				return err
			}
		}
	}
	w.memory = fmt.Sprintf("/proc/%d/mem", pid)
	memory, err := os.OpenFile(w.memory, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer memory.Close()
	vdso := make([]byte, to-from)
	if _, err := io.ReadFull(io.NewSectionReader(memory, from, to-from), vdso); err != nil {
		return fmt.Errorf("read the vDSO: %w", err)
	}
	image, err := elf.NewFile(bytes.NewReader(vdso))
	if err != nil {
		return err
	}
	symbols, err := image.DynamicSymbols()
	if err != nil {
		return err
	}
	for _, s := range symbols {
		if s.Name == "__vdso_clock_gettime" && s.Size >= uint64(len(gettime)+8) {
			w.at = from + int64(s.Value) + int64(len(gettime))
			_, err := memory.WriteAt(append(bytes.Clone(gettime), w.seconds()...), from+int64(s.Value))
			return err
		}
	}
	return errors.New("the vDSO has no clock_gettime, or a shorter one")
}

func (w *WallClock) seconds() []byte {
	return endian.LittleEndian.AppendUint64(nil, uint64(w.Offset/time.Second))
}

// Set sets the offset between this clock and the machine's clock. The offset still applies after the process is restarted.
func (w *WallClock) Set(offset time.Duration) {
	w.T.Helper()
	w.Offset = offset
	memory, err := os.OpenFile(w.memory, os.O_WRONLY, 0)
	if err != nil {
		w.T.Fatal(err)
	}
	defer memory.Close()
	if _, err := memory.WriteAt(w.seconds(), w.at); err != nil {
		w.T.Fatal(err)
	}
}
