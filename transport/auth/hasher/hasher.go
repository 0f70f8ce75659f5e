// Package hasher has argon2id computed by child processes that run only where nobody
// else wants the processor. A hash takes some 25 ms and 7 MiB of garbage, and any stranger
// may ask for one; Go has no priorities, the kernel has. See docs/adr/0009-hasher.md.
//
// Nothing depends on a child: where it is late, has died or cannot be started, the caller is
// told so and computes the hash itself.
package hasher

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"golang.org/x/crypto/argon2"

	"github.com/rookery-im/rookery/internal/processor"
)

// Job is the inputs of argon2id (RFC 9106, section 3.1), within the bounds stated there.
type Job struct {
	Password, Salt []byte
	Memory         uint32 // KiB
	Time           uint32 // passes
	Threads        uint8
	Length         uint32 // of the hash, bytes
}

// Hash computes it, here.
func (j Job) Hash() []byte {
	return argon2.IDKey(j.Password, j.Salt, j.Time, j.Memory, j.Threads, j.Length)
}

// Result of a Job.
type Result struct {
	Hash []byte
	Took time.Duration // of a processor, without the waiting for one
}

// Serve is a child: it answers each Job with its Result, in JSON, until in ends, as
// it does with the parent.
func Serve(in io.Reader, out io.Writer) error {
	jobs, results := json.NewDecoder(in), json.NewEncoder(out)
	for {
		var j Job
		if err := jobs.Decode(&j); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("hasher: read a job: %w", err)
		}
		before := processor.Time()
		hash := j.Hash()
		if err := results.Encode(Result{hash, processor.Time() - before}); err != nil {
			return fmt.Errorf("hasher: answer: %w", err)
		}
	}
}
