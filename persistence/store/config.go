package store

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/options"
)

// Presence selects whether Open may create a database.
type Presence uint8

const (
	// MayCreate creates an empty database if there is none.
	MayCreate Presence = iota
	// MustExist makes Open return ErrMissing if there is no database.
	MustExist
)

// Config configures a Store. Zero values mean the default.
type Config struct {
	Dir      string // folder of Badger's files; required
	Presence Presence
	// ReadOnly leaves Dir exactly as it is. Rows can be put into the overlay, but no checkpoint may run.
	ReadOnly bool
	Logger   *slog.Logger // required
	Metrics  *Metrics     // required

	// Split returns the length of the key prefix that all rows of one mailbox share, or 0 if
	// its argument ends before that. Every key must have such a prefix, and none may be a
	// prefix of another. Rows that share one are adjacent in memory and cheap to scan. By
	// default all rows are in one bucket.
	Split func(key []byte) int
	// SeldomRead, if set, tells by the rest of a key after that prefix which rows the Cache does not
	// take when they are written.
	SeldomRead func(suffix []byte) bool

	// KeyMayStay reports whether a key tells so little that it may stay on disk after its row was
	// deleted. Purge then only overwrites the value, instead of rewriting a table. By default none may.
	KeyMayStay func(key []byte) bool

	// ReleaseSpace, if set, is called to free disk space before a write is refused for lack of
	// it. Open never calls it.
	ReleaseSpace func() error
	// Stop, if set, is told when the store has become unusable until the next Open. Any goroutine
	// may call it, and it must not call the store.
	Stop func(error)

	Reserve     int64 // free bytes a checkpoint leaves on the file system; DefaultReserve
	ChunkBytes  int   // bytes written between two syncs, and at most between two pauses; default 512 KiB
	VerifyBytes int64 // bytes of tables that one call of Maintain verifies; Open logs that it verifies more; default 8 GiB

	MemTableBytes int64 // of each of Badger's memtables; default 32 MiB
	CacheBytes    int   // of the Cache; DefaultCacheBytes
	// SmallMemTables saves memory at the cost of more compactions. A store may be reopened with a different value.
	SmallMemTables bool

	freeBytes func(dir string) (int64, error) // the function of that name, but in tests
}

// DefaultReserve is the default of Config.Reserve.
const DefaultReserve = 256 * mib

// DefaultCacheBytes is the default of Config.CacheBytes.
const DefaultCacheBytes = 96 * mib

const (
	mib = 1 << 20

	// No value is this long; see "No value log" in the package comment.
	valueThreshold = mib
	// Badger's memtables: one being written, two being flushed.
	memTables  = 3
	compactors = 2
	// A key longer than this is a bug of the caller; Badger takes 65,000.
	maxKey = 1 << 10
)

func (c *Config) setDefaults() {
	def := func(field *int64, value int64) {
		if *field == 0 {
			*field = value
		}
	}
	def(&c.Reserve, DefaultReserve)
	def(&c.VerifyBytes, 8<<30)
	def(&c.MemTableBytes, 32*mib)
	if c.Split == nil {
		c.Split = func([]byte) int { return 0 }
	}
	if c.KeyMayStay == nil {
		c.KeyMayStay = func([]byte) bool { return false }
	}
	if c.Stop == nil {
		c.Stop = func(error) {}
	}
	if c.freeBytes == nil {
		c.freeBytes = freeBytes
	}
	if c.CacheBytes == 0 {
		c.CacheBytes = DefaultCacheBytes
	}
	if c.ChunkBytes == 0 {
		c.ChunkBytes = mib / 2
	}
}

// Validate reports every fault of the configuration.
func (c Config) Validate() error {
	c.setDefaults()
	var faults []error
	check := func(ok bool, format string, args ...any) {
		if !ok {
			faults = append(faults, fmt.Errorf(format, args...))
		}
	}
	check(c.Dir != "", "store: Dir is required")
	check(c.Logger != nil, "store: Logger is required")
	check(c.Metrics != nil, "store: Metrics is required")
	check(c.Presence <= MustExist, "store: unknown Presence %d", c.Presence)
	check(c.Reserve > 0, "store: Reserve %d is negative", c.Reserve)
	check(c.VerifyBytes > 0, "store: VerifyBytes %d is negative", c.VerifyBytes)
	check(c.CacheBytes > 0, "store: CacheBytes %d is negative", c.CacheBytes)
	check(c.ChunkBytes > 0, "store: ChunkBytes %d is negative", c.ChunkBytes)
	check(c.MemTableBytes >= mib, "store: MemTableBytes %d is below 1 MiB", c.MemTableBytes)
	return errors.Join(faults...)
}

// maxValue is the largest value that stays in the tree and fits well within a Badger
// transaction, which is limited to 15% of a memtable.
func (c Config) maxValue() int { return int(min(c.MemTableBytes/8, valueThreshold-checksumBytes-1)) }

func (c Config) badger() badger.Options {
	o := badger.DefaultOptions(c.Dir)
	o.Logger = badgerLog{log: c.Logger, m: c.Metrics}
	o.MemTableSize = c.memTableSize()
	o.NumMemtables = memTables
	// The table size doubles with each level below the base level, and a compaction builds several tables in memory. A
	// larger base level therefore saves memory: 20% at the peak, measured while a store grew to 1 GB. BaseLevelSize
	// ignores SmallMemTables, so that changing that option does not move the base level.
	o.BaseLevelSize = max(o.BaseLevelSize, 2*c.MemTableBytes)
	o.NumCompactors = compactors
	o.ValueLogFileSize = mib // the minimum; it stays empty
	o.ValueThreshold = min(valueThreshold, c.MemTableBytes/7)
	// Without encryption or compression, Badger reads indexes and blocks from mapped files,
	// which the kernel caches. Its own cache would charge each block for the rest of its file,
	// so it would hold only a dozen, and it wakes a goroutine for every read.
	o.BlockCacheSize, o.IndexCacheSize = 0, 0
	// Payloads are ciphertext; keys are prefix-compressed in any case.
	o.Compression = options.None
	o.DetectConflicts = false
	o.NumVersionsToKeep = 1
	o.SyncWrites = !fsyncCoversMappings(runtime.GOOS)
	// Left off on purpose, see "Damage" in the package comment.
	o.ChecksumVerificationMode = options.NoVerification
	o.MetricsEnabled = false // package-level expvars
	return o
}
