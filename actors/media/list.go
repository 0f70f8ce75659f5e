package media

import (
	"strings"

	"github.com/rookery-im/rookery/internal/domain/ident"
	"github.com/rookery-im/rookery/persistence/mailbox"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

// FileLister finds the files that have a confirmed id, given the rows of one shard in order.
type FileLister struct{ file *storepb.MediaFile }

// Row takes the next row, whose key lacks the key space. It returns each file once, and otherwise nil.
// One file's damaged rows are no error, because that would stop every backup.
func (l *FileLister) Row(key, value []byte) (found *storepb.MediaFile, err error) {
	id, rest, err := mailbox.SplitPeer(key)
	switch {
	case len(rest) == 0 || !strings.HasPrefix(id, ident.FilePrefix):
	case mailbox.Kind(rest[0]) == fileRow:
		l.file = &storepb.MediaFile{}
		if l.file.UnmarshalVT(value) != nil {
			l.file = nil
		}
	case mailbox.Kind(rest[0]) == idRow:
		var row storepb.MediaRow
		if row.UnmarshalVT(value) != nil || !row.GetPending() {
			found, l.file = l.file, nil
		}
	}
	return found, err
}
