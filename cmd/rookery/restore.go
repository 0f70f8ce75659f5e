package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"strconv"
	"time"

	"github.com/rookery-im/rookery/cluster/backup"
	"github.com/rookery-im/rookery/internal/plaintext"
	"github.com/rookery-im/rookery/node"
	"github.com/rookery-im/rookery/node/restore"
	"github.com/rookery-im/rookery/persistence/datadir"
)

const restoreUsage = `Restore a backup into the data directory of a new one-node cluster (docs/operators/backup.md).

Usage:
  rookery restore --from DIR|s3://BUCKET/PREFIX --data DIR [--shards N] [--drill]
  rookery restore --from DIR|s3://BUCKET/PREFIX --check

  --data DIR               the data directory to create; it must be new or empty
  --shards N               number of shards in the new cluster, 1 to 4096 (default: the same as in the backup)
  --drill                  restore a test cluster, which never calls webhooks, push services or S3 buckets
  --taken-down PATH        do not restore the media files that PATH lists as taken down (deleted by a moderator).
                           PATH is a stopped node's data directory, a file with one media id per line, or the
                           saved output of "rookery ctl media taken-down"
  --apply-list CLUSTER     also omit the files that CLUSTER has taken down. CLUSTER is another cluster that was
                           restored earlier. Its takedown list, which records those files, is stored next to the backup
  --ignore-list CLUSTER    ignore the takedown list of CLUSTER, for example because it was a test cluster
  --skip-damaged-lists     continue even if a takedown list next to the backup cannot be read
  --check                  verify the whole backup without restoring it, and list the actors (such as users and
                           groups) that fail verification
` + backup.OptionsUsage

const recoverUsage = `Recover the data of a cluster that has permanently lost its majority (quorum). The command reads the
surviving nodes' data, and creates the data directory of a new one-node cluster (docs/operators/repair.md).

Usage:
  rookery recover --from DIR                     list the data that may be lost
  rookery recover --from DIR --data DIR --yes    list the data that may be lost, then recover

  --from DIR           data directory of a stopped node, which is not modified; repeat the flag for each surviving node
  --data DIR           the data directory to create; it must be new or empty
  --shards N           number of shards in the new cluster, 1 to 4096 (default: the same as in the old cluster)
  --taken-down PATH    do not recover the media files that PATH lists as taken down (see rookery restore --help)
  --drill              create a test cluster, which never calls webhooks, push services or S3 buckets
`

const drillSteps = `
%s is the first node of the test cluster %s.
Start it at an address that clients do not use:

  rookery serve --data %[1]s

The cluster stays a drill permanently: regardless of its settings, it calls no webhook, sends no push notification,
and writes to no bucket or scheduled backup.
`

// parseRestoreFlags adds the flags that restore and recover share, and parses all.
func parseRestoreFlags(f *flag.FlagSet, args []string, usage string, out io.Writer, o *restore.Options) (data string, err error) {
	f.SetOutput(io.Discard)
	f.BoolVar(&o.Drill, "drill", false, "")
	f.Func("shards", "", func(text string) error {
		n, err := strconv.ParseUint(plaintext.Unquote(text), 10, 32)
		if o.Shards = uint32(n); err != nil || n < 1 || n > node.MaxShards {
			return fmt.Errorf("give a number from 1 to %d", node.MaxShards)
		}
		return nil
	})
	f.Func("data", "", func(text string) (err error) {
		data, err = plaintext.Path(plaintext.Unquote(text))
		return err
	})
	f.Func("taken-down", "", func(text string) error {
		path, err := plaintext.Path(plaintext.Unquote(text))
		if err != nil {
			return err
		}
		return o.Takedowns.ReadFile(path)
	})
	switch err := f.Parse(args); {
	case errors.Is(err, flag.ErrHelp):
		fmt.Fprint(out, usage)
		return "", err
	case err != nil:
		return "", &usageError{err}
	case f.NArg() > 0:
		return "", &usageError{fmt.Errorf("unexpected argument %q\n\n%s", f.Arg(0), usage)}
	}
	return data, nil
}

// restoreBackup is `rookery restore`.
func restoreBackup(ctx context.Context, args []string, std streams) error {
	f := flag.NewFlagSet("rookery restore", flag.ContinueOnError)
	from, check := f.String("from", "", ""), f.Bool("check", false, "")
	skipLists := f.Bool("skip-damaged-lists", false, "")
	var options backup.Options
	options.Flags(f)
	var build restore.Options
	f.Func("apply-list", "", func(id string) error { return build.Takedowns.Decide(plaintext.Unquote(id), true) })
	f.Func("ignore-list", "", func(id string) error { return build.Takedowns.Decide(plaintext.Unquote(id), false) })
	data, err := parseRestoreFlags(f, args, restoreUsage, std.out, &build)
	if err != nil {
		return err
	}
	if *from == "" || *check == (data != "") {
		return &usageError{fmt.Errorf("restore needs --from, and either --data or --check\n\n%s", restoreUsage)}
	}
	folder, key, err := options.Resolve(*from)
	if err != nil {
		return &usageError{err}
	}
	if dir, ok := folder.(backup.Directory); ok {
		if err := checkOutside(string(dir), "--data", data); err != nil {
			return err
		}
	}
	stream, err := backup.Open(ctx, folder, key)
	if err != nil {
		return fmt.Errorf("%s: %w", *from, err)
	}
	found, err := backup.FindTakedowns(ctx, backup.Parent(folder))
	if err != nil && !*skipLists && !errors.Is(err, backup.ErrUnlisted) {
		return fmt.Errorf("read the takedown lists next to %s: %w\n--skip-damaged-lists continues without the damaged lists, and restores the files that only those lists name", *from, err)
	} else if err != nil {
		fmt.Fprintf(std.out, "WARNING: files that were taken down may be restored: %v\n", err)
	}
	build.Takedowns.Searched, build.Takedowns.Found = true, found
	read := func(to backup.Sink) error {
		s, err := backup.Read(stream, to, std.out)
		if err != nil {
			return err
		}
		fmt.Fprintf(std.out, "The backup of %s is intact: %v.\n", s.Started.Format(time.RFC3339), s)
		if s.MissingFiles > 0 {
			fmt.Fprintf(std.out, "It lacks %d media files that could not be read when it was taken.\n", s.MissingFiles)
		}
		if *check {
			build.Takedowns.Report(std.out, s.Header)
			if err := build.Takedowns.Check(s.Header); err != nil {
				fmt.Fprintf(std.out, "WARNING: a restore would stop, because %v\n", err)
			}
		}
		return nil
	}
	if *check {
		outbound := &restore.Outbound{Sink: backup.Discard{}}
		faulty := &restore.FaultyActors{Sink: outbound, Now: time.Now()}
		if err := read(faulty); err != nil {
			return err
		}
		outbound.Report(std.out)
		faulty.Report(std.out)
		return nil
	}
	return buildCluster(ctx, data, build, read, std.out)
}

// recoverCluster is `rookery recover`.
func recoverCluster(ctx context.Context, args []string, std streams) error {
	f := flag.NewFlagSet("rookery recover", flag.ContinueOnError)
	yes := f.Bool("yes", false, "")
	var from []string
	f.Func("from", "", func(text string) error {
		path, err := plaintext.Path(plaintext.Unquote(text))
		from = append(from, path)
		return err
	})
	var build restore.Options
	data, err := parseRestoreFlags(f, args, recoverUsage, std.out, &build)
	if err != nil {
		return err
	}
	if len(from) == 0 || *yes && data == "" {
		return &usageError{fmt.Errorf("recover reads the surviving directory at --from, and writes a new one at --data\n\n%s", recoverUsage)}
	}
	if os.Getenv("TMPDIR") == "" {
		if err := os.Setenv("TMPDIR", temporaryFolder(os.TempDir(), data, from)); err != nil {
			return err
		}
	}
	for _, dir := range from {
		if err := cmp.Or(checkOutside(dir, "--data", data), checkOutside(dir, "TMPDIR", os.TempDir())); err != nil {
			return err
		}
	}
	survivors, err := restore.OpenSurvivors(from)
	if err != nil {
		return err
	}
	survivors.Report(std.out)
	if *yes {
		err = buildCluster(ctx, data, build, survivors.CopyTo, std.out)
	} else if err = survivors.ReportFaulty(std.out); err == nil && data != "" {
		err = errors.New("nothing was written; add --yes to accept these losses")
	}
	return errors.Join(err, survivors.Close())
}

// checkOutside refuses to write into the source, which the operator may delete afterwards.
func checkOutside(source, name, path string) error {
	if path != "" && datadir.Contains(source, path) {
		return &usageError{fmt.Errorf("%s: %s is inside %s, which must not be modified; choose a directory elsewhere", name, path, source)}
	}
	return nil
}

func buildCluster(ctx context.Context, data string, o restore.Options, read func(backup.Sink) error, out io.Writer) error {
	o.Out = out
	cluster, err := o.Build(ctx, data, time.Now, read)
	if err != nil {
		return fmt.Errorf("nothing was restored: %w", err)
	}
	if o.Shards != 0 {
		fmt.Fprintf(out, "The new cluster's number of shards is %d.\n", o.Shards)
	}
	if o.Drill {
		fmt.Fprintf(out, drillSteps, data, cluster)
		return nil
	}
	fmt.Fprintf(out, `
%s is the first node of the new cluster %s.
Stop every node of the old cluster, then start this node with the old cluster's addresses and secrets:

  rookery serve --data %[1]s

For a cluster on several machines, first run rookery init. The other nodes join with empty data directories.
Repeat any unlinks, bans, password changes, revocations and deletions (including deletions of messages) that are newer than the restored data.
`, data, cluster)
	return nil
}
