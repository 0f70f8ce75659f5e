package control

import (
	"strconv"
	"time"

	"github.com/rookery-im/rookery/cluster/control/service"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// Limits are the settings by which a data node would delete on its own, defaults included. They are
// part of its description.
type Limits struct {
	TimeToLive time.Duration
	// Beyond these limits, a mailbox drops entries, and a queue of webhook events drops presence events.
	MailboxEntries, MailboxBytes, WebhookQueueBytes int
	// These are 0 on a node that makes no scheduled backups.
	BackupEvery time.Duration
	BackupKeep  int
}

// Values returns the limits that are not 0 as settings.
func (l Limits) Values() service.Values {
	if l == (Limits{}) {
		return nil
	}

	values := service.Values{}
	for name, limit := range map[string]int64{
		"time-to-live": int64(l.TimeToLive), "mailbox-entries": int64(l.MailboxEntries), "mailbox-size": int64(l.MailboxBytes),
		"webhook-queue-size": int64(l.WebhookQueueBytes), "backup-every": int64(l.BackupEvery), "backup-keep": int64(l.BackupKeep),
	} {
		if limit != 0 {
			values[name] = strconv.FormatInt(limit, 10)
		}
	}
	return values
}

func (l Limits) proto() *controlpb.Limits {
	if l == (Limits{}) {
		return nil
	}
	return &controlpb.Limits{
		TimeToLive:        int64(l.TimeToLive),
		MailboxEntries:    int64(l.MailboxEntries),
		MailboxBytes:      int64(l.MailboxBytes),
		WebhookQueueBytes: int64(l.WebhookQueueBytes),
		BackupEvery:       int64(l.BackupEvery),
		BackupKeep:        int64(l.BackupKeep),
	}
}

func limitsOf(p *controlpb.Limits) Limits {
	return Limits{
		TimeToLive:        time.Duration(p.GetTimeToLive()),
		MailboxEntries:    int(p.GetMailboxEntries()),
		MailboxBytes:      int(p.GetMailboxBytes()),
		WebhookQueueBytes: int(p.GetWebhookQueueBytes()),
		BackupEvery:       time.Duration(p.GetBackupEvery()),
		BackupKeep:        int(p.GetBackupKeep()),
	}
}

// OtherDataNodes returns the numbers of the members with the data role, except node self. The view may be nil.
func (v *View) OtherDataNodes(self string) (numbers []uint16) {
	if v == nil {
		return nil
	}
	for i := range v.Members {
		if m := &v.Members[i]; m.Node != self && m.Has(RoleData) {
			numbers = append(numbers, m.Number)
		}
	}
	return numbers
}
