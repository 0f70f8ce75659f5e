package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/google/uuid"

	"github.com/rookery-im/rookery/internal/domain/feature"
)

// The formats of a data directory that this binary reads and writes.
const (
	// baseFormat is that of a directory at feature.Base.
	baseFormat = 3
	// levelFormat adds the feature level to the identity. A binary from before feature
	// levels would ignore that field, but it refuses this number.
	levelFormat = 4
	// loopsFormat has several logs and stores. An older binary would open only the first.
	loopsFormat = 5
)

const identityName = "identity"

// state is stateNew until Established, and stateInUse afterwards.
type state string

const (
	stateNew   state = "new"
	stateInUse state = "in use"
)

// Origin is how a node enters its cluster.
type Origin string

// The origins.
const (
	Creates Origin = "creates" // the cluster, as its first node
	Joins   Origin = "joins"   // an existing cluster
)

// identity is the JSON file. Check is a checksum of the other fields, because a node
// with a damaged id would act as another node.
type identity struct {
	Format int    `json:"format"`
	Node   string `json:"node"`
	State  state  `json:"state"`
	// Cluster and Origin are empty until the directory is prepared, or the node creates or
	// joins a cluster.
	Cluster string `json:"cluster"`
	Origin  Origin `json:"origin"`
	// Prepared means that Cluster and Origin were set before the first start, and are
	// final. It is not in Check, which older binaries must be able to verify.
	Prepared bool `json:"prepared,omitempty"`
	// Elected means that the node creates its cluster although it is started to join one.
	// It is not in Check either.
	Elected bool `json:"elected,omitempty"`
	// Number in the cluster; 0 until it is known.
	Number uint16 `json:"number"`
	// Shards of the cluster; 0 until it is known.
	Shards uint32 `json:"shards"`
	// Incarnation counts the starts.
	Incarnation uint64 `json:"incarnation"`
	// Level is the highest feature level whose data the directory may hold.
	Level feature.Level `json:"level,omitempty"`
	// ShardLoops is the number of logs and stores, if that is more than one.
	ShardLoops int    `json:"shardLoops,omitempty"`
	Check      uint32 `json:"check"`
}

// setLevel sets the level and the format that goes with it.
func (id *identity) setLevel(level feature.Level) {
	id.Level = level
	id.Format = id.format()
}

func (id identity) format() int {
	if id.ShardLoops > 1 {
		return loopsFormat
	}
	if id.Level == feature.Base {
		return baseFormat
	}
	return levelFormat
}

func (id identity) check() uint32 {
	text := fmt.Appendf(nil, "%d\n%s\n%s\n%s\n%s\n%d\n%d\n%d\n", id.Format, id.Node, id.State, id.Cluster, id.Origin, id.Number, id.Shards, id.Incarnation)
	if id.Level != feature.Base {
		text = fmt.Appendf(text, "%d\n", id.Level)
	}
	if id.ShardLoops != 0 {
		text = fmt.Appendf(text, "loops %d\n", id.ShardLoops)
	}
	return crc32.Checksum(text, crc32.MakeTable(crc32.Castagnoli))
}

// valid reports whether the checksum matches and every field has a legal value.
func (id identity) valid() bool {
	if _, err := uuid.Parse(id.Node); err != nil || id.Format != id.format() || id.Check != id.check() {
		return false
	}
	if _, err := uuid.Parse(id.Cluster); id.Cluster != "" && err != nil {
		return false
	}
	return (id.State == stateNew || id.State == stateInUse) && (id.Origin == "" || id.Origin == Creates || id.Origin == Joins)
}

// checkVersion refuses an identity of another format or of too high a level. It runs
// before the checksum is verified, because such an identity may have other fields.
func checkVersion(path string, data []byte) error {
	var v struct {
		Format int
		Level  feature.Level
	}
	switch err := json.Unmarshal(data, &v); {
	case err != nil:
		return nil // the caller reports the damage
	case v.Format > loopsFormat:
		return fmt.Errorf("%w: %s has format %d, and this version reads up to %d; run the version that wrote it, or a newer one",
			ErrNewer, path, v.Format, loopsFormat)
	case v.Format >= 1 && v.Format < baseFormat:
		return fmt.Errorf("%w: %s has format %d, and this version reads %d and later; run the version that wrote it, or start in an empty directory",
			ErrOlder, path, v.Format, baseFormat)
	case v.Level > feature.Newest:
		return fmt.Errorf("%w: %s is at feature level %d, and this version supports up to level %d; run the version that wrote it, or a newer one",
			ErrNewer, path, v.Level, feature.Newest)
	}
	return nil
}

func readIdentity(dir string) (identity, error) {
	path := filepath.Join(dir, identityName)
	data, err := os.ReadFile(path)
	if err != nil {
		return identity{}, fmt.Errorf("datadir: %w", err)
	}
	if err := checkVersion(path, data); err != nil {
		return identity{}, err
	}
	var id identity
	if err := json.Unmarshal(data, &id); err != nil {
		return id, fmt.Errorf("%w: %s: %w", ErrDamaged, path, err)
	}
	if !id.valid() {
		return id, fmt.Errorf("%w: %s does not match its checksum or has invalid values", ErrDamaged, path)
	}
	return id, nil
}

// writeIdentity replaces the file.
func writeIdentity(dir string, id identity) error {
	id.Check = id.check()
	data, err := json.MarshalIndent(id, "", "  ")
	if err != nil {
		return fmt.Errorf("datadir: %w", err)
	}
	return replace(dir, identityName, data)
}

// replace writes a file atomically: after a crash it is the old or the new one.
func replace(dir, name string, data []byte) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("datadir: write the %s: %w", name, err)
		}
	}()
	path := filepath.Join(dir, name)
	tmp := path + ".tmp"
	if err := os.Remove(tmp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := os.OpenFile(tmp, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(append(data, '\n'))
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(tmp, path); err != nil {
		return err
	}
	return syncDir(dir)
}
