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

	"github.com/rookery-im/rookery/transport/auth/hasher"
)

// Params of argon2id. Verifying uses those that stand in the hash.
type Params struct {
	Memory  uint32 // KiB
	Time    uint32
	Threads uint8
	Salt    uint32 // bytes
	Hash    uint32 // bytes
}

// DefaultParams are the last of the settings for argon2id that OWASP calls equal in defence
// (Password Storage Cheat Sheet, 2025): 7 MiB, five passes, one lane. The first, 19 MiB and
// two passes, takes a third longer here, and its garbage and cold memory slow everybody else.
var defaultParams = Params{Memory: 7 << 10, Time: 5, Threads: 1, Salt: 16, Hash: 32}

// The most that a stored hash may ask for, so that a damaged one cannot take
// the machine down.
const (
	maxMemory  = 1 << 20 // KiB
	maxTime    = 16
	maxThreads = 16
	maxBytes   = 128 // of salt and of hash
)

// ErrHash says that a stored hash is not one.
var ErrHash = errors.New("stored password hash is damaged")

// PasswordWorkers is how many passwords are hashed at once by default: each
// takes a processor, and a small machine has to leave one to everybody else.
const PasswordWorkers = 1

// Hasher hashes where that holds up nobody, if it can soon: a hasher.Pool.
type Hasher interface {
	Try(hasher.Job) (hasher.Result, bool)
}

// PasswordsConfig configures Passwords.
type PasswordsConfig struct {
	Params Params // DefaultParams() where zero
	// Workers is how many are hashed at once; PasswordWorkers where zero. Each takes
	// Params.Memory.
	Workers int
	// Queue is how many may wait, all clients together, and a 16th more of rare ones; 256 where zero. More
	// would not be served within limits.AnswerTimeout.
	Queue int
	// QueuePerClient is how many of one client (see Client) may wait; 16 where zero.
	QueuePerClient int
	// Hasher is asked first, where there is one; what it does not do is done by the caller.
	Hasher Hasher
	// Clock measures how long a hash takes; time.Now where nil.
	Clock   func() time.Time
	Metrics *Metrics
}

// A place rests after a hash for restFor times what that took, so that under lasting
// demand, from however many addresses, a quarter of a processor hashes for each place
// and the rest is left to those who send messages. The answer does not wait for it, nor
// does the next after a right password or a new one, until credit is used up: only who
// guesses, or comes in a flood, meets it.
const (
	restFor = 3
	credit  = 500 * time.Millisecond // of hashing, for each place
)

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
		faults = append(faults, fmt.Errorf("auth: Workers %d is below one", c.Workers))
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
	dummy   string // the hash of nobody's password
	clock   func() time.Time
	metrics *Metrics
	workers int
	hasher  Hasher

	places *places

	mu   sync.Mutex
	owed time.Duration // rests that each place has not taken
	at   time.Time     // when owed was right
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
		places:  newPlaces(cfg.Workers, cfg.Queue, cfg.QueuePerClient, cfg.Metrics, cfg.Clock),
	}
	p.dummy = phc(cfg.Params, random(cfg.Params.Salt), random(cfg.Params.Hash))
	return p, nil
}

// Hash makes the PHC string of a password. The error is ErrClientBusy,
// ErrBusy or the context's.
func (p *Passwords) Hash(ctx context.Context, from netip.Addr, password string) (string, error) {
	hash, took, err := p.hash(ctx, from, password)
	if err == nil {
		p.places.giveAfter(p.restAfter(took))
	}
	return hash, err
}

// HashForOperator does the same for one who may have as many made as they like.
func (p *Passwords) HashForOperator(ctx context.Context, password string) (string, error) {
	hash, _, err := p.hash(ctx, netip.IPv6Loopback(), password)
	if err == nil {
		p.places.give()
	}
	return hash, err
}

// hash leaves the place taken, unless there is an error.
func (p *Passwords) hash(ctx context.Context, from netip.Addr, password string) (string, time.Duration, error) {
	if err := p.places.take(ctx, Client(from)); err != nil {
		return "", 0, err
	}
	salt := random(p.params.Salt)
	hash, took := p.derive(password, salt, p.params)
	return phc(p.params, salt, hash), took, nil
}

// Verify reports whether the password is the one that hash was made of. An
// empty hash, for a user who does not exist or has no password, takes as long
// as any other and is never right. The error is ErrClientBusy, ErrBusy,
// ErrHash or the context's.
func (p *Passwords) Verify(ctx context.Context, from netip.Addr, hash, password string) (bool, error) {
	exists := hash != ""
	if !exists {
		hash = p.dummy
	}
	params, salt, want, err := parsePHC(hash)
	if err != nil {
		return false, err
	}
	if err := p.places.take(ctx, Client(from)); err != nil {
		return false, err
	}
	got, took := p.derive(password, salt, params)
	right := subtle.ConstantTimeCompare(got, want) == 1 && exists
	if right {
		p.places.giveAfter(p.restAfter(took))
	} else {
		p.places.guessed(Client(from))
		p.places.giveAfter(restFor * took)
	}
	return right, nil
}

// restAfter is how long the place has to rest after a hash that was nobody's guess.
func (p *Passwords) restAfter(took time.Duration) time.Duration {
	now, part := p.clock(), took/time.Duration(p.workers)
	p.mu.Lock()
	defer p.mu.Unlock()
	idle := min(now.Sub(p.at), time.Hour) - part // of each place, since the last time
	p.at = now
	p.owed = max(0, p.owed-idle) + restFor*part
	return min(restFor*took, max(0, p.owed-restFor*credit))
}

func (p *Passwords) derive(password string, salt []byte, params Params) (hash []byte, took time.Duration) {
	job := hasher.Job{Password: []byte(password), Salt: salt, Memory: params.Memory, Time: params.Time, Threads: params.Threads, Length: params.Hash}
	if p.hasher != nil {
		if r, ok := p.hasher.Try(job); ok {
			p.metrics.aside.Inc()
			p.metrics.seconds.Observe(r.Took.Seconds())
			return r.Hash, r.Took
		}
	}
	begin := p.clock()
	hash = job.Hash()
	took = p.clock().Sub(begin)
	p.metrics.seconds.Observe(took.Seconds())
	return hash, took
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
