package media

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/domain/fault"
	"github.com/rookery-im/rookery/internal/domain/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const dayMillis = uint64(24 * time.Hour / time.Millisecond)

// uploads is one user's daily quota and index of uploads.
type uploads struct {
	core
	uploader *storepb.UploaderRow // nil without uploads
	listed   map[string]*storepb.UploadRow
}

func loadUploads(c core, rows actor.Rows) (*uploads, error) {
	own, errOwn := loadRows[storepb.UploaderRow](rows, uploaderRow)
	listed, errListed := loadRows[storepb.UploadRow](rows, uploadRow)
	u := &uploads{core: c, uploader: own[""], listed: listed}
	u.schedule()
	return u, errors.Join(errOwn, errListed)
}

func (u *uploads) Empty() bool { return u.uploader == nil }

func (u *uploads) Step(ctx actor.Context, in actor.Input) actor.Output {
	return u.step(ctx, in, u)
}

// dayEnd is when the quota in the uploader's row starts again.
func (u *uploads) dayEnd() uint64 { return (u.uploader.GetDay() + 1) * dayMillis }

func (u *uploads) schedule() {
	for _, row := range u.listed {
		u.expiresAt(row.GetExpires())
	}
	if u.uploader != nil && len(u.listed) == 0 {
		u.expiresAt(u.dayEnd())
	}
}

func (u *uploads) expire(now uint64) {
	u.unlistIf(func(row *storepb.UploadRow) bool { return row.GetExpires() <= now })
	if u.uploader != nil && len(u.listed) == 0 && u.dayEnd() <= now {
		u.uploader = nil
		u.put(uploaderRow, "", nil)
	}
	u.schedule()
}

func (u *uploads) unlistIf(gone func(*storepb.UploadRow) bool) {
	for _, id := range slices.Sorted(maps.Keys(u.listed)) {
		if gone(u.listed[id]) {
			u.unlist(id)
		}
	}
}

func (u *uploads) unlist(id string) {
	delete(u.listed, id)
	u.put(uploadRow, id, nil)
}

func (u *uploads) list(id string, like *storepb.UploadRow) {
	row := &storepb.UploadRow{Sha256: like.GetSha256(), Name: like.GetName(), Expires: u.renewed()}
	u.listed[id] = row
	u.expiresAt(row.GetExpires())
	u.put(uploadRow, id, row)
}

func (u *uploads) handle(ask *nodepb.Ask) (*nodepb.Answer, *nodepb.Fault) {
	r := ask.GetUploads()
	// The rows may be those of an earlier owner of the name.
	own := u.uploader != nil && u.uploader.GetAccount() == r.GetAccount()
	view := &nodepb.UploadsView{End: true}
	var refusal *nodepb.Fault
	switch b := r.GetBody().(type) {
	case *nodepb.UploadsRequest_Check_:
		_, refusal = u.charged(own, b.Check.GetSize())
	case *nodepb.UploadsRequest_Add_:
		refusal = u.add(own, r.GetAccount(), b.Add)
	case *nodepb.UploadsRequest_Extend_:
		if row := u.listed[b.Extend.GetId()]; row != nil {
			u.list(b.Extend.GetId(), row)
		}
	case *nodepb.UploadsRequest_Remove_:
		if u.listed[b.Remove.GetId()] != nil {
			u.unlist(b.Remove.GetId())
		}
	case *nodepb.UploadsRequest_Find_:
		if own {
			view = u.find(b.Find)
		}
		if b.Find.GetAll() {
			u.effect(actor.ReadRows{Query: ownedQuery{ask, view}})
			return nil, nil
		}
	default:
		refusal = unknownRequest()
	}
	return &nodepb.Answer{Body: &nodepb.Answer_Uploads{Uploads: view}}, refusal
}

// charged returns today's total with one more upload, or a fault if that exceeds the quota.
func (u *uploads) charged(own bool, size uint64) (uint64, *nodepb.Fault) {
	quota, used := uint64(u.set.current().Quota), uint64(0)
	if own && u.ctx.Now < u.dayEnd() {
		used = u.uploader.GetBytes()
	}
	if size > quota {
		return 0, fault.New(fault.PayloadTooLarge, fault.ReasonMediaQuota, "body: has more than the %d bytes that a user may upload per day", quota)
	}
	if total := used + max(size, min(limits.MediaMinCharge, quota)); total <= quota {
		return total, nil
	}
	f := fault.New(fault.RateLimited, fault.ReasonMediaQuota, "body: you have uploaded %d of the %d bytes allowed per day; the quota resets at midnight UTC", used, quota)
	f.RetryAfterMs = uint32(dayMillis - u.ctx.Now%dayMillis)
	return 0, f
}

func (u *uploads) add(own bool, account uint64, m *nodepb.UploadsRequest_Add) *nodepb.Fault {
	total, f := u.charged(own, m.GetSize())
	if f != nil {
		return f
	}
	if !own {
		u.unlistIf(func(*storepb.UploadRow) bool { return true })
	}
	if len(u.listed) >= limits.MediaListed {
		u.unlist(slices.MinFunc(slices.Collect(maps.Keys(u.listed)), func(a, b string) int {
			return cmp.Or(cmp.Compare(u.listed[a].GetExpires(), u.listed[b].GetExpires()), cmp.Compare(a, b))
		}))
	}
	u.uploader = &storepb.UploaderRow{Account: account, Day: u.ctx.Now / dayMillis, Bytes: total}
	u.put(uploaderRow, "", u.uploader)
	u.list(m.GetId(), m.GetRow())
	return nil
}

func (u *uploads) find(m *nodepb.UploadsRequest_Find) *nodepb.UploadsView {
	var ids []string
	for id, row := range u.listed {
		if id > m.GetAfter() && (m.GetName() == "" || m.GetName() == row.GetName()) && (len(m.GetSha256()) == 0 || bytes.Equal(m.GetSha256(), row.GetSha256())) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	n := min(len(ids), int(m.GetLimit()))
	return &nodepb.UploadsView{Ids: ids[:n], End: n == len(ids)}
}
