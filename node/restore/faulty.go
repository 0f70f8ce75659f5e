package restore

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/rookery-im/rookery/actors/era"
	"github.com/rookery-im/rookery/cluster/backup"
	"github.com/rookery-im/rookery/cluster/placement"
	"github.com/rookery-im/rookery/persistence/mailbox"
)

// listedActors is the most faulty actors that a report names.
const listedActors = 100

// FaultyActors is a sink that finds the actors on which this binary fails, and passes the rows on.
type FaultyActors struct {
	backup.Sink
	Now time.Time

	checker *era.Checker
	causes  map[string]string // by actor
	group   string            // a group or branch that the restore has skipped
}

// Begin implements backup.Sink.
func (f *FaultyActors) Begin(h backup.Header) error {
	f.causes = map[string]string{}
	f.checker = era.NewChecker(f.Now, func(id string) uint32 { return placement.ShardOf(id, h.Shards) }, f.add)
	return f.Sink.Begin(h)
}

// Row implements backup.Sink.
func (f *FaultyActors) Row(group uint32, key, value []byte) error {
	if group != placement.Control {
		f.checker.Row(append(mailbox.Space{Shard: group}.Prefix(), key...), value)
	}
	return f.Sink.Row(group, key, value)
}

func (f *FaultyActors) add(x era.Faulty) { f.causes[x.Actor] = x.Cause }

func (f *FaultyActors) skipped(x era.Faulty) {
	f.add(x)
	if era.IsPartOfGroup(x.Actor) {
		f.group = x.Actor
	}
}

// mayReshard refuses if a group does not agree with its branches, because dividing those would lose messages.
func (f *FaultyActors) mayReshard() error {
	if f.group == "" {
		return nil
	}
	return fmt.Errorf("the number of shards cannot change, because the actor %q fails (%s); leave out --shards", f.group, f.causes[f.group])
}

// Report names the actors, after the last row.
func (f *FaultyActors) Report(out io.Writer) {
	f.checker.Finish()
	if n := f.checker.TooLarge; n > 0 {
		fmt.Fprintf(out, "Actors that are too large to check for failures: %d.\n", n)
	}
	if len(f.causes) == 0 {
		return
	}

	fmt.Fprintln(out, "WARNING: these actors fail. A restored cluster keeps their rows, and quarantines those that still fail (docs/operators/troubleshooting.md):")
	ids := slices.Sorted(maps.Keys(f.causes))
	for _, id := range ids[:min(len(ids), listedActors)] {
		fmt.Fprintf(out, "  %q: %s\n", id, f.causes[id])
	}
	if more := len(ids) - listedActors; more > 0 {
		fmt.Fprintf(out, "  and %d more\n", more)
	}
}
