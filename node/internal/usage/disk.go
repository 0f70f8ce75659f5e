package usage

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/rookery-im/rookery/actors/group/branch"
	"github.com/rookery-im/rookery/actors/history"
	"github.com/rookery-im/rookery/actors/user/table"
	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/internal/domain/limits"
	"github.com/rookery-im/rookery/internal/domain/observe"
	"github.com/rookery-im/rookery/persistence/mailbox"
	"github.com/rookery-im/rookery/persistence/store"
)

// measureDisk adds up the file sizes in the data directory, by kind of data. The store's table files mix several kinds, so
// their total size is split among the kinds in proportion to the byte counts in the samples argument.
func (m *Meter) measureDisk(samples map[string]int64) observe.Breakdown {
	kinds := map[string]int64{"media files": m.MediaBytes()}
	// Walk only the unfinished uploads. There may be millions of stored media files, and MediaBytes has their total size.
	for _, folder := range []string{"tmp", "uploads"} {
		walk(filepath.Join(m.Media, folder), func(_ string, bytes int64) { kinds["unfinished uploads"] += bytes })
	}

	var tables int64
	parts, _ := os.ReadDir(m.Data) // the status already reports a missing directory
	for _, part := range parts {
		path := filepath.Join(m.Data, part.Name())
		if path == m.Media {
			continue
		}
		folder, _, _ := strings.Cut(part.Name(), "-") // each additional event loop has the directories log-N and store-N
		walk(path, func(name string, bytes int64) {
			switch {
			case folder == "log":
				kinds["raft log"] += bytes
			case folder == "store" && strings.HasSuffix(name, ".sst"):
				tables += bytes
			case folder == "store":
				kinds["store buffers"] += bytes
			default:
				kinds[other] += bytes
			}
		})
	}
	apportion(kinds, tables, samples)
	return observe.BreakdownOf(kinds)
}

// walk visits the files at or below path, which may be a symlink to another disk. It skips files
// that are deleted during the walk.
func walk(path string, visit func(name string, bytes int64)) {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	_ = filepath.Walk(path, func(name string, info fs.FileInfo, err error) error { // the callback never returns an error
		if err == nil && !info.IsDir() {
			visit(name, allocated(info))
		}
		return nil
	})
}

// tableSamples holds size estimates, sampled from the indexes of the stores' table files.
type tableSamples struct {
	kinds     map[string]int64
	mailboxes []observe.Mailbox // the largest mailboxes by their bytes in the tables, which may include deleted entries
}

func sampleTables(stores []*store.Store) tableSamples {
	ctx, cancel := context.WithTimeout(context.Background(), limits.UsageTime/2)
	defer cancel()
	kinds, largest := map[string]int64{}, ranking{most: limits.UsageCandidates}
	for _, s := range stores {
		s.SampleTables(ctx, func(key []byte, bytes int64) {
			kind := other
			if space, actor, row, _, err := mailbox.Split(key); err == nil {
				if kind = kindOfRow(actor, row); kind == mailboxes {
					largest.add(space.Shard, actor, bytes)
				}
			}
			kinds[kind] += bytes
		})
	}
	return tableSamples{kinds, largest.list()}
}

const mailboxes = "mailboxes"

// kindOfRow returns the usage category of a row. It needs the actor, because the same mailbox.Kind value has different
// meanings for different types of actor.
func kindOfRow(actor string, row mailbox.Kind) string {
	is := func(prefix string) bool { return strings.HasPrefix(actor, prefix) }
	isGroup := is(ident.GroupPrefix) || is(branch.Prefix) || is(ident.GroupKeyPrefix)
	switch {
	case actor == "":
		return "job queues and outboxes"
	case is(ident.JournalPrefix):
		return "reports and audit log"
	case is(ident.FilePrefix), is(ident.UploadsPrefix):
		return "media records"
	case is(ident.DirectoryPrefix), is(ident.PushTokenPrefix):
		return "accounts"
	case history.IsRow(byte(row)):
		return "history"
	case isGroup && row == mailbox.Entry:
		return "group messages"
	case isGroup:
		return "groups"
	}

	switch row {
	case mailbox.Entry:
		return mailboxes
	case mailbox.Result, mailbox.Rewrite, mailbox.Sender, mailbox.Senders, mailbox.Sent, mailbox.Receipt, mailbox.Watermark:
		return "conversations"
	case table.Identities, table.PrekeyIndexes, table.Prekeys, table.Vault, table.VaultParts:
		return "encryption keys"
	case table.Statuses:
		return "status posts"
	}
	return "accounts"
}
