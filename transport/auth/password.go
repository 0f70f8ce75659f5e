package auth

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/crypto/argon2"
	"golang.org/x/text/unicode/norm"

	"github.com/rookery-im/rookery/transport/auth/hasher"
)

// Params of argon2id. Verify uses the ones stored in the hash.
type Params struct {
	Memory  uint32 // KiB
	Time    uint32
	Threads uint8
	Salt    uint32 // bytes
	Hash    uint32 // bytes
}

// defaultParams is the last of the argon2id settings that OWASP rates as equally strong (Password
// Storage Cheat Sheet, 2025): 7 MiB, five passes, one lane. The first, 19 MiB and two passes, takes
// a third longer, and its garbage and cache misses slow the rest of the node.
var defaultParams = Params{Memory: 7 << 10, Time: 5, Threads: 1, Salt: 16, Hash: 32}

// Upper bounds on the parameters of a stored hash, so that a damaged one cannot exhaust the
// machine.
const (
	maxMemory  = 1 << 20 // KiB
	maxTime    = 16
	maxThreads = 16
	maxBytes   = 128 // of salt and of hash
)

// ErrHash means that a stored hash cannot be parsed.
var ErrHash = errors.New("stored password hash is damaged")

// PasswordWorkers is the default number of concurrent hashes. Each uses a core, and a small machine
// needs the other for messages.
const PasswordWorkers = 1

// Hasher computes a hash outside this process, or returns false if it cannot do so soon.
// hasher.Pool implements it.
type Hasher interface {
	Try(hasher.Job) (hasher.Result, bool)
}

// PasswordsConfig configures Passwords.
type PasswordsConfig struct {
	Params Params // DefaultParams() if zero
	// Workers is how many are hashed at once; PasswordWorkers if zero. Each takes
	// Params.Memory.
	Workers int
	// Queue is the total number of waiters, plus a sixteenth for rare clients; 256 if zero. More
	// could not be served within limits.AnswerTimeout.
	Queue int
	// QueuePerClient is how many of one client (see Client) may wait; 16 if zero.
	QueuePerClient int
	// Hasher, if set, is tried first. The caller's goroutine is the fallback.
	Hasher Hasher
	// Clock measures how long a hash takes; time.Now if nil.
	Clock   func() time.Time
	Metrics *Metrics
}

// After a hash, its slot cools down for cooldownFactor times as long as the hash took. Under
// sustained demand each slot thus uses a quarter of a core, however many addresses ask. The
// response does not wait for the cooldown. Correct and new passwords skip it until the credit is
// used up, so only wrong guesses and floods are slowed.
const (
	cooldownFactor = 3
	credit         = 500 * time.Millisecond // hashing time per slot
)

// maxCharged is the longest that a hash in this process counts for its cooldown: ten times its usual
// CPU time. Only the clock can measure such a hash, and that includes its waits for a busy or paused machine.
const maxCharged = 250 * time.Millisecond

// DefaultParams are the parameters that new hashes are made with.
func DefaultParams() Params { return defaultParams }

func (c *PasswordsConfig) fill() {
	if c.Params == (Params{}) {
		c.Params = defaultParams
	}
	if c.Workers == 0 {
		c.Workers = PasswordWorkers
	}
	if c.Queue == 0 {
		c.Queue = 256
	}
	if c.QueuePerClient == 0 {
		c.QueuePerClient = 16
	}
	if c.Clock == nil {
		c.Clock = time.Now
	}
	if c.Metrics == nil {
		c.Metrics = NewMetrics(nil)
	}
}

// Validate reports every fault of the configuration.
func (c PasswordsConfig) Validate() error {
	var faults []error
	if err := c.Params.check(); err != nil {
		faults = append(faults, fmt.Errorf("auth: Params: %w", err))
	}
	if c.Workers < 1 {
		faults = append(faults, fmt.Errorf("auth: Workers %d must be at least 1", c.Workers))
	}
	if c.Queue < 0 || c.QueuePerClient < 0 {
		faults = append(faults, fmt.Errorf("auth: Queue %d or QueuePerClient %d is negative", c.Queue, c.QueuePerClient))
	}
	return errors.Join(faults...)
}

func (p Params) check() error {
	switch {
	case p.Time < 1 || p.Time > maxTime:
		return fmt.Errorf("time %d is not in 1 to %d", p.Time, maxTime)
	case p.Threads < 1 || p.Threads > maxThreads:
		return fmt.Errorf("threads %d is not in 1 to %d", p.Threads, maxThreads)
	case p.Memory < 8*uint32(p.Threads) || p.Memory > maxMemory: // RFC 9106, section 3.1
		return fmt.Errorf("memory %d KiB is not in 8 times the threads to %d", p.Memory, maxMemory)
	case p.Salt < 8 || p.Salt > maxBytes || p.Hash < 16 || p.Hash > maxBytes:
		return fmt.Errorf("salt of %d or hash of %d bytes", p.Salt, p.Hash)
	}
	return nil
}

// Passwords hashes and verifies passwords, a bounded number at once.
type Passwords struct {
	// immutable
	params  Params
	dummy   string // verified in place of a missing user's hash
	clock   func() time.Time
	metrics *Metrics
	workers int
	hasher  Hasher

	slots    *hashSlots
	operator chan struct{} // admits the admin API's hashes to slots

	mu   sync.Mutex
	debt time.Duration // cooldown per slot that was skipped
	at   time.Time     // when debt was last updated
}

// NewPasswords makes a Passwords.
func NewPasswords(cfg PasswordsConfig) (*Passwords, error) {
	cfg.fill()
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	p := &Passwords{
		params:  cfg.Params,
		clock:   cfg.Clock,
		metrics: cfg.Metrics,
		workers: cfg.Workers,
		hasher:  cfg.Hasher,
		slots:   newHashSlots(cfg.Workers, cfg.Queue, cfg.QueuePerClient, cfg.Metrics, cfg.Clock),

		operator: make(chan struct{}, max(1, min(cfg.Workers, cfg.QueuePerClient))),
	}
	p.dummy = phc(cfg.Params, random(cfg.Params.Salt), random(cfg.Params.Hash))
	return p, nil
}

// Hash makes the PHC string of a password. The error is ErrClientBusy,
// ErrBusy or the context's.
func (p *Passwords) Hash(ctx context.Context, from netip.Addr, password string) (string, error) {
	hash, took, err := p.hash(ctx, from, password)
	if err == nil {
		p.slots.releaseAfter(p.cooldownAfter(took))
	}
	return hash, err
}

// HashForOperator is Hash without the cooldown, for the admin API. Its callers wait outside the
// queue, so that any number of them is served, in turn with the clients.
func (p *Passwords) HashForOperator(ctx context.Context, password string) (string, error) {
	select {
	case p.operator <- struct{}{}:
		defer func() { <-p.operator }()
	case <-ctx.Done():
		return "", ctx.Err()
	}
	hash, _, err := p.hash(ctx, netip.IPv6Loopback(), password)
	if err == nil {
		p.slots.release()
	}
	return hash, err
}

// hash returns with the slot still held, unless it fails.
func (p *Passwords) hash(ctx context.Context, from netip.Addr, password string) (string, time.Duration, error) {
	if err := p.slots.acquire(ctx, Client(from)); err != nil {
		return "", 0, err
	}
	salt := random(p.params.Salt)
	hash, took := p.derive(norm.NFKC.String(password), salt, p.params)
	return phc(p.params, salt, hash), took, nil
}

// Verify reports whether password, in any of its Unicode forms, matches hash.
// An empty hash stands for a user who does not exist
// or has no password: it takes as long as any other and never matches. The error is ErrClientBusy,
// ErrBusy, ErrHash or the context's.
func (p *Passwords) Verify(ctx context.Context, from netip.Addr, hash, password string) (bool, error) {
	exists := hash != ""
	if !exists {
		hash = p.dummy
	}
	params, salt, want, err := parsePHC(hash)
	if err != nil {
		return false, err
	}
	if err := p.slots.acquire(ctx, Client(from)); err != nil {
		return false, err
	}
	var right bool
	var took time.Duration
	for _, form := range forms(password) {
		got, one := p.derive(form, salt, params)
		took += one
		if right = subtle.ConstantTimeCompare(got, want) == 1 && exists; right {
			break
		}
	}
	if right {
		p.slots.releaseAfter(p.cooldownAfter(took))
	} else {
		p.slots.recordFailure(Client(from))
		p.slots.releaseAfter(cooldownFactor * took)
	}
	return right, nil
}

// cooldownAfter returns the slot's cooldown after a correct or new password.
func (p *Passwords) cooldownAfter(took time.Duration) time.Duration {
	now, part := p.clock(), took/time.Duration(p.workers)
	p.mu.Lock()
	defer p.mu.Unlock()
	idle := min(now.Sub(p.at), time.Hour) - part // per slot, since the last call
	p.at = now
	p.debt = max(0, p.debt-idle) + cooldownFactor*part
	return min(cooldownFactor*took, max(0, p.debt-cooldownFactor*credit))
}

func (p *Passwords) derive(password string, salt []byte, params Params) (hash []byte, took time.Duration) {
	job := hasher.Job{Password: []byte(password), Salt: salt, Memory: params.Memory, Time: params.Time, Threads: params.Threads, Length: params.Hash}
	if p.hasher != nil {
		if r, ok := p.hasher.Try(job); ok {
			p.metrics.offloaded.Inc()
			p.metrics.seconds.Observe(r.Took.Seconds())
			return r.Hash, r.Took
		}
	}
	begin := p.clock()
	hash = job.Hash()
	took = p.clock().Sub(begin)
	p.metrics.seconds.Observe(took.Seconds())
	return hash, min(took, maxCharged)
}

func random(n uint32) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b) // never fails: crypto/rand ends the process instead
	return b
}

// phc writes a hash in the PHC string format.
func phc(p Params, salt, hash []byte) string {
	return fmt.Sprintf("$argon2id$v=%d$m=%d,t=%d,p=%d$%s$%s", argon2.Version, p.Memory, p.Time, p.Threads,
		base64.RawStdEncoding.EncodeToString(salt), base64.RawStdEncoding.EncodeToString(hash))
}

func parsePHC(s string) (p Params, salt, hash []byte, err error) {
	parts := strings.Split(s, "$")
	if len(parts) != 6 || parts[0] != "" || parts[1] != "argon2id" || parts[2] != "v="+strconv.Itoa(argon2.Version) {
		return p, nil, nil, fmt.Errorf("%w: not an argon2id PHC string", ErrHash)
	}
	numbers := strings.Split(parts[3], ",")
	if len(numbers) != 3 {
		return p, nil, nil, fmt.Errorf("%w: parameters", ErrHash)
	}
	var values [3]uint32
	for i, name := range [3]string{"m=", "t=", "p="} {
		text, ok := strings.CutPrefix(numbers[i], name)
		n, err := strconv.ParseUint(text, 10, 32)
		if !ok || err != nil || name == "p=" && n > maxThreads {
			return p, nil, nil, fmt.Errorf("%w: parameter %s", ErrHash, name)
		}
		values[i] = uint32(n)
	}
	salt, saltErr := base64.RawStdEncoding.Strict().DecodeString(parts[4])
	hash, hashErr := base64.RawStdEncoding.Strict().DecodeString(parts[5])
	if saltErr != nil || hashErr != nil {
		return p, nil, nil, fmt.Errorf("%w: base64", ErrHash)
	}
	p = Params{Memory: values[0], Time: values[1], Threads: uint8(values[2]), Salt: uint32(len(salt)), Hash: uint32(len(hash))}
	if err := p.check(); err != nil {
		return p, nil, nil, fmt.Errorf("%w: %w", ErrHash, err)
	}
	return p, salt, hash, nil
}
