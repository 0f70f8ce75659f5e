package keyset

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"
)

// Errors of Lookup and Ready.
var (
	// ErrUnknown: the key is not in a set that was loaded after the first lookup of its id.
	ErrUnknown = errors.New("the issuer has no such key")
	// ErrUndecided: there is no set, or it is about to be read again.
	ErrUndecided = errors.New("the issuer's keys are loading")
	// ErrNone: no set could be read yet, or the last one is too old.
	ErrNone = errors.New("no current key set from the issuer")
)

// The defaults of Config.
const (
	DefaultMaxStale = 24 * time.Hour
	fileEvery       = 10 * time.Second
	urlEvery        = 5 * time.Minute
	fileGap         = time.Second
	urlGap          = 5 * time.Second
)

// The bounds of what Cache-Control asks for, and of the pause after failures.
const (
	ageMin   = time.Minute
	ageMax   = 15 * time.Minute
	pauseMax = time.Minute
)

// staleMin is the least MaxStale. It leaves time for a reload, and bounds their rate.
const staleMin = 2 * time.Second

// Bounds of the table of unknown key ids.
const (
	unknownMax  = 1024
	unknownKept = time.Minute
)

// Config of a Source.
type Config struct {
	// From is a path, or a URL: https, or http to a loopback address.
	From string
	// Every is the reload interval. If zero: 10 s for a file, 5 min for a URL without caching
	// headers.
	Every time.Duration
	// MinGap is the least time between two reloads on demand; 1 s for a file,
	// 5 s for a URL if zero.
	MinGap time.Duration
	// MaxStale is how long the last good set is used; DefaultMaxStale if zero.
	MaxStale time.Duration
	// SavedIn, if set, is a file that keeps the last set of a URL, for a start while the issuer is down.
	SavedIn string
	Now     func() time.Time // time.Now if nil
	Log     *slog.Logger     // discarded if nil
	Metrics *Metrics
}

func (c *Config) fill() {
	file := !IsURL(c.From)
	pick := func(value *time.Duration, ofFile, ofURL time.Duration) {
		switch {
		case *value != 0:
		case file:
			*value = ofFile
		default:
			*value = ofURL
		}
	}
	pick(&c.Every, fileEvery, urlEvery)
	pick(&c.MinGap, fileGap, urlGap)
	pick(&c.MaxStale, DefaultMaxStale, DefaultMaxStale)
	if c.MaxStale > 0 {
		c.MaxStale = max(c.MaxStale, staleMin)
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	if c.Metrics == nil {
		c.Metrics = NewMetrics(nil)
	}
}

// Validate reports every fault of the configuration.
func (c Config) Validate() error {
	var faults []error
	if c.From == "" {
		faults = append(faults, errors.New("keyset: From is empty"))
	}
	if _, err := newReader(c.From); err != nil {
		faults = append(faults, fmt.Errorf("keyset: From: %w", err))
	}
	if c.Every < 0 || c.MinGap < 0 || c.MaxStale < 0 {
		faults = append(faults, fmt.Errorf("keyset: Every %v, MinGap %v or MaxStale %v is negative", c.Every, c.MinGap, c.MaxStale))
	}
	return errors.Join(faults...)
}

// IsURL reports whether keys come from a URL, rather than from a file.
func IsURL(from string) bool { return strings.Contains(from, "://") }

// Source is the newest key set. All methods but Run are for any goroutine.
type Source struct {
	// immutable
	cfg    Config
	reader reader
	kick   chan struct{} // ask Run to read before the time

	mu      sync.Mutex
	keys    Keys
	at      time.Time // when keys was last read, or found unchanged
	begun   uint64    // reloads
	ended   uint64    // the newest reload that has ended
	good    uint64    // the newest reload that succeeded
	unknown map[string]unknownKey
	failure error // of the last reload by Run

	// Owned by Run, and before it by New.
	skipped string // the skipped keys that were last logged
	lost    bool   // the loss of the set has been logged
}

// unknownKey is a key id that was looked up and not found.
type unknownKey struct {
	begun uint64 // Source.begun at the first lookup
	at    time.Time
}

// New makes a Source. A file is read at once, and must be good; a URL is read
// by Run.
func New(ctx context.Context, cfg Config) (*Source, error) {
	cfg.fill()
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	r, err := newReader(cfg.From)
	if err != nil {
		return nil, err
	}
	s := &Source{cfg: cfg, reader: r, kick: make(chan struct{}, 1), unknown: map[string]unknownKey{}}
	if !IsURL(cfg.From) {
		if _, err := s.load(ctx); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// TakeOver starts s with the set of the Source that it replaces, if both read the same URL. last may be nil.
// It must be called before Run. The keys are copies, so s does not trust what last has verified.
func (s *Source) TakeOver(last *Source) {
	if last == nil || last.cfg.From != s.cfg.From || !IsURL(s.cfg.From) {
		return
	}
	last.mu.Lock()
	defer last.mu.Unlock()
	if last.keys == nil {
		return
	}

	s.keys, s.at = Keys{}, last.at
	for id, key := range last.keys {
		s.keys[id] = new(*key)
	}
}

// Run reloads the set until the context ends.
func (s *Source) Run(ctx context.Context) {
	failures := 0
	for ctx.Err() == nil {
		began := s.cfg.Now()
		wait, err := s.load(ctx)
		s.mu.Lock()
		s.failure = err
		hasNoSet := s.keys == nil
		s.mu.Unlock()
		if hasNoSet && s.cfg.saves() {
			s.restore()
		}

		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			wait = min(s.cfg.MinGap<<min(failures, 8), pauseMax, s.cfg.Every)
			failures++
			s.logFailure(err, wait)
		default:
			failures = 0
			s.lost = false
		}
		if !s.pause(ctx, min(wait, s.cfg.MaxStale/2), began) { // the next set must arrive before the current set is too old
			return
		}
	}
}

// pause waits until the set is due, or asked for and MinGap has passed since
// the last reload began. It is false when the context ended.
func (s *Source) pause(ctx context.Context, wait time.Duration, began time.Time) bool {
	due := time.NewTimer(wait)
	defer due.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-due.C:
		return true
	case <-s.kick:
	}
	gap := time.NewTimer(s.cfg.MinGap - s.cfg.Now().Sub(began))
	defer gap.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-due.C:
	case <-gap.C:
	}
	return true
}

// load reads the set once and returns the time until the next reload.
func (s *Source) load(ctx context.Context) (time.Duration, error) {
	s.mu.Lock()
	s.begun++
	begun := s.begun
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		s.ended = begun
		s.mu.Unlock()
	}()
	data, fresh, err := s.reader.read(ctx)
	if err != nil {
		s.cfg.Metrics.reads.WithLabelValues("failed").Inc()
		return 0, fmt.Errorf("read the key set: %w", err)
	}
	keys, skipped, err := Parse(data)
	if err != nil {
		s.cfg.Metrics.reads.WithLabelValues("unusable").Inc()
		return 0, fmt.Errorf("read the key set: %w", err)
	}
	s.cfg.Metrics.reads.WithLabelValues("ok").Inc()
	s.cfg.Metrics.keys.Set(float64(len(keys)))
	s.take(keys, skipped, begun)
	if s.cfg.saves() {
		s.save(data)
	}
	if fresh < 0 {
		return s.cfg.Every, nil
	}
	return min(max(fresh, ageMin), ageMax), nil
}

func (s *Source) take(keys Keys, skipped []string, begun uint64) {
	s.mu.Lock()
	before, now := s.keys, s.cfg.Now()
	keys.adopt(before)
	s.keys, s.at, s.good = keys, now, begun
	s.mu.Unlock()
	s.cfg.Metrics.read.Set(float64(now.Unix()))
	// Log outside the lock: a blocked log must not stall token checks.
	s.logChanges(before, keys, strings.Join(skipped, "; "))
}

// logFailure logs a failed reload and, once, that no valid set is left.
func (s *Source) logFailure(err error, retry time.Duration) {
	s.mu.Lock()
	at, left := s.at, s.currentLocked(s.cfg.Now()) != nil
	s.mu.Unlock()
	s.cfg.Log.Warn("cannot load the issuer's key set", "err", err, "retry", retry, "lastRead", at)
	if !left && !s.lost {
		s.lost = true
		s.cfg.Log.Error("issuer tokens cannot be verified: the key set is missing or older than issuer-keys-max-age", "lastRead", at)
	}
}

// logChanges names keys by their ids, which are in every token.
func (s *Source) logChanges(before, keys Keys, skipped string) {
	if skipped != s.skipped {
		s.skipped = skipped
		if skipped != "" {
			s.cfg.Log.Warn("skipping unusable issuer keys", "keys", skipped)
		}
	}
	for id, key := range keys {
		if before[id] != key {
			s.cfg.Log.Info("issuer key added", "key", id)
		}
	}
	for id := range before {
		if keys[id] == nil {
			s.cfg.Log.Info("issuer key removed", "key", id)
		}
	}
}

// currentLocked is the set, or nil where there is none or it is too old.
func (s *Source) currentLocked(now time.Time) Keys {
	if now.Sub(s.at) > s.cfg.MaxStale {
		return nil
	}
	return s.keys
}

// Ready is ErrNone where no token can be checked.
func (s *Source) Ready() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.currentLocked(s.cfg.Now()) == nil {
		return ErrNone
	}
	return nil
}

// Trusts reports whether a key that Lookup gave is still in the set.
func (s *Source) Trusts(key *Key) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.currentLocked(s.cfg.Now())[key.ID] == key
}

// Lookup finds a key, or for an empty id the set's only key. The error is ErrUnknown or
// ErrUndecided.
func (s *Source) Lookup(id string) (*Key, error) {
	if len(id) > maxKeyID {
		return nil, ErrUnknown
	}
	now := s.cfg.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	switch keys := s.currentLocked(now); {
	case keys[id] != nil:
		return keys[id], nil
	case id == "" && keys.sole() != nil:
		return keys.sole(), nil
	case id == "" && keys != nil:
		return nil, ErrUnknown
	}
	s.cfg.Metrics.unknown.Inc()
	entry, tracked := s.unknown[id]
	switch {
	case tracked && s.good > entry.begun && s.currentLocked(now) != nil && now.Sub(entry.at) < unknownKept:
		return nil, ErrUnknown
	case !tracked || s.good > entry.begun: // the first time, or again after a while
		entry = s.trackLocked(id, now)
	}
	if s.begun > entry.begun && s.ended < s.begun {
		return nil, ErrUndecided // the reload in progress will decide
	}
	select {
	case s.kick <- struct{}{}:
	default: // a reload is already requested
	}
	return nil, ErrUndecided
}

// trackLocked records an unknown key id. If the table is full it evicts decided ids first, then
// arbitrary ones. A flood of ids thus costs a client one more retry.
func (s *Source) trackLocked(id string, now time.Time) unknownKey {
	if len(s.unknown) >= unknownMax {
		for other, entry := range s.unknown {
			if s.good > entry.begun {
				delete(s.unknown, other)
			}
		}
	}
	for other := range s.unknown {
		if len(s.unknown) < unknownMax {
			break
		}
		delete(s.unknown, other)
	}
	s.unknown[id] = unknownKey{begun: s.begun, at: now}
	return s.unknown[id]
}
