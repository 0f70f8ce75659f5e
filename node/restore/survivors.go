package restore

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"time"

	records "github.com/rookery-im/rookery/actors/media"
	"github.com/rookery-im/rookery/cluster/backup"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/placement"
	"github.com/rookery-im/rookery/cluster/shard"
	"github.com/rookery-im/rookery/persistence/datadir"
	"github.com/rookery-im/rookery/persistence/files"
	"github.com/rookery-im/rookery/persistence/mailbox"
	"github.com/rookery-im/rookery/persistence/store"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// Survivors are the data directories that are left of a cluster. They are only read, and their
// logs are replayed in memory.
type Survivors struct {
	nodes    []*survivor
	view     *control.View      // the newest of theirs
	replicas map[uint32]replica // the most complete of each Raft group
	lastRun  time.Time          // the latest time that one of them saved
	files    []*storepb.MediaFile
	absent   int // files that have records, but are in none of the directories
}

type survivor struct {
	loops []storage
	dir   *datadir.Dir
}

type replica struct {
	shard.StoredReplica
	store *store.Store
}

func (r replica) space() mailbox.Space { return mailbox.Space{Shard: r.Group, Version: r.Version} }

// OpenSurvivors locks and reads the directories. The caller must close the result.
func OpenSurvivors(paths []string) (*Survivors, error) {
	s := &Survivors{replicas: map[uint32]replica{}}
	for _, path := range paths {
		if err := s.add(path); err != nil {
			return nil, errors.Join(fmt.Errorf("%s: %w", path, err), s.Close())
		}
	}
	if len(s.replicas) == 0 {
		return nil, errors.Join(errors.New("no replica is stored there; give the directory of a data node, or restore a backup"), s.Close())
	}
	for _, r := range s.replicas {
		if err := cmp.Or(r.replay(), s.listFiles(r)); err != nil {
			return nil, errors.Join(err, s.Close())
		}
	}
	return s, nil
}

func (s *Survivors) add(path string) error {
	if id, err := datadir.ReadIdentity(path); err != nil || !id.Begun {
		return cmp.Or(err, errors.New("it is not the data directory of a node"))
	}
	dir, err := datadir.OpenReadOnly(path)
	if err != nil {
		return err
	}
	n := &survivor{dir: dir}
	s.nodes = append(s.nodes, n)
	if saved, err := dir.LastTime(); err == nil && saved.After(s.lastRun) { // or else the stored time serves
		s.lastRun = saved
	}
	data, err := dir.View()
	v, decodeErr := control.Decode(data)
	switch err = cmp.Or(err, decodeErr); {
	case err != nil:
		return fmt.Errorf("read its view of the cluster (starting the node once rewrites the view): %w", err)
	case s.view != nil && v.Cluster != s.view.Cluster:
		return errors.New("it belongs to a different cluster from the first directory")
	case v.Newer(s.view):
		s.view = v
	}
	for loop := range dir.ShardLoops() {
		if err := s.addLoop(n, loop); err != nil {
			return err
		}
	}
	return nil
}

func (s *Survivors) addLoop(n *survivor, loop int) error {
	parts, err := openStorage(n.dir, loop, false)
	if err != nil {
		return err
	}
	n.loops = append(n.loops, parts)
	stored, err := shard.StoredReplicas(parts.log)
	for _, r := range stored {
		// Raft elects its leaders by the same comparison.
		if best := s.replicas[r.Group]; r.Term > best.Term || r.Term == best.Term && r.Last > best.Last {
			s.replicas[r.Group] = replica{r, parts.store}
		}
	}
	return err
}

// Close releases the directories.
func (s *Survivors) Close() (err error) {
	for _, n := range s.nodes {
		for _, parts := range n.loops {
			err = errors.Join(err, parts.close())
		}
		err = errors.Join(err, n.dir.Close())
	}
	return err
}

func (r replica) replay() error {
	expander := mailbox.NewExpander(r.space())
	return r.Replay(func(term uint64, data []byte) error {
		if r.Group == placement.Control {
			return control.Replay(r.store, r.Version, term, data)
		}
		batch, err := mailbox.ReadBatch(data)
		if err == nil && batch.Term == term {
			for m := range batch.Mutations() {
				expander.Expand(m, r.store)
			}
		}
		return err
	})
}

func (r replica) scan(visit func(key, value []byte) error) (err error) {
	prefix := r.space().Prefix()
	scanErr := r.store.Scan(prefix, nil, func(key, value []byte) bool {
		err = visit(key[len(prefix):], value)
		return err == nil
	})
	return cmp.Or(err, scanErr)
}

func (s *Survivors) listFiles(r replica) error {
	var lister records.FileLister
	return r.scan(func(key, value []byte) error {
		file, err := lister.Row(key, value)
		switch {
		case file == nil:
		case s.copyFile(io.Discard, file) == nil:
			s.files = append(s.files, file)
		default:
			s.absent++
		}
		return err
	})
}

func (s *Survivors) copyFile(to io.Writer, file *storepb.MediaFile) error {
	var sources []files.Source
	for _, n := range s.nodes {
		sources = append(sources, files.Source{Open: func(offset int64) (io.ReadCloser, error) { return n.loops[0].media.Open(file.GetName(), offset) }})
	}
	content := files.NewReader(file, sources...)
	defer func() { _ = content.Close() }() // it only reads
	_, err := io.Copy(to, content)
	return err
}

// CopyTo gives the sink what a backup would. Absent files keep their records, since they may be in S3.
func (s *Survivors) CopyTo(to backup.Sink) error {
	err := s.copyRows(to)
	for i := 0; i < len(s.files) && err == nil; i++ {
		if err = s.copyFile(to, s.files[i]); err == nil {
			err = to.EndFile(s.files[i].GetName(), true)
		}
	}
	return err
}

// ReportFaulty names the actors that a recovered cluster would quarantine.
func (s *Survivors) ReportFaulty(out io.Writer) error {
	faulty := &FaultyActors{Sink: backup.Discard{}, Now: time.Now()}
	err := s.copyRows(faulty)
	if err == nil {
		faulty.Report(out)
	}
	return err
}

func (s *Survivors) copyRows(to backup.Sink) error {
	err := to.Begin(backup.Header{Cluster: s.view.Cluster, Shards: s.view.Shards, Level: s.view.Level, LastRun: s.lastRun})
	for id := uint32(0); id <= s.view.Shards && err == nil; id++ {
		put := func(key, value []byte) error { return to.Row(id, key, value) }
		if r, ok := s.replicas[id]; ok {
			err = r.scan(put)
		} else if id == placement.Control {
			err = s.view.KeyRows(put)
		}
	}
	return err
}

// Report lists what a recovery keeps, and what it may lose.
func (s *Survivors) Report(out io.Writer) {
	var lost []uint32
	for id := uint32(1); id <= s.view.Shards; id++ {
		if _, ok := s.replicas[id]; !ok {
			lost = append(lost, id)
		}
	}
	fmt.Fprintf(out, "Found %d of %d shards and %d media files of cluster %s.\n", int(s.view.Shards)-len(lost), s.view.Shards, len(s.files), s.view.Cluster)
	for _, n := range s.nodes {
		if at, err := n.dir.LastTime(); err == nil && !at.IsZero() {
			fmt.Fprintf(out, "Node %d last ran at about %s.\n", n.dir.Number(), at.Format(time.RFC3339))
		}
	}
	fmt.Fprintln(out, "\nWhat may be lost:")
	if len(lost) > 0 {
		fmt.Fprintf(out, "- ALL accounts, messages, groups and media of shards %v: about %d%% of the data.\n", lost, 100*len(lost)/int(s.view.Shards))
		fmt.Fprintln(out, "  Anyone can register those users' names. Add another node's directory with --from, or restore a backup instead.")
	}
	if _, ok := s.replicas[placement.Control]; !ok {
		fmt.Fprintln(out, "- All API keys and invitations, because the meta group is not here. Tokens stay valid.")
	}
	if s.absent > 0 {
		fmt.Fprintf(out, "- %d media files without an intact copy here. Files in S3 can be kept: see docs/operators/repair.md.\n", s.absent)
	}
	fmt.Fprint(out, `- Writes that only the other nodes have: those of the last moments, or all since this node
  stopped or was cut off. That includes sent messages, unlinks, bans and password changes.
- All one-time prekeys. Devices are asked for new ones.
`)
}
