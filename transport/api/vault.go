package api

import (
	"encoding/json"
	"net/http"
	"time"

	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/ident"
	"github.com/rookery-im/rookery/internal/limits"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const (
	vaultPath = "/v1/vault"
	// vaultIDsPerToken is how many listed ids count as one request in the device's rate limit.
	vaultIDsPerToken = 512
)

// vaultAPI serves the calls for a user's vault.
type vaultAPI struct {
	Files    MediaService // without it there are no routes
	MaxBytes func() int64 // the current limit of the files that one vault lists, together
}

func (a *vaultAPI) vaultRoutes() routes {
	if a.Files == nil {
		return nil
	}
	gate := fromLevel(feature.Recovery, "a vault")
	return routes{
		"PUT " + vaultPath:    authenticatedChange(gate(a.putVault)),
		"GET " + vaultPath:    authenticatedChange(gate(getVault)),
		"DELETE " + vaultPath: authenticatedChange(gate(deleteVault)),
	}
}

// readVault returns the caller's vault, whose version is 0 if there is none.
func readVault(c *call) (*nodepb.Vault, *nodepb.Fault) {
	q := c.ownRequest()
	q.Body = &nodepb.Ask_GetVault{GetVault: &nodepb.GetVault{}}
	return askFor(c, reads, q, (*nodepb.Answer).GetVault)
}

// getVault: GET /v1/vault.
func getVault(c *call) (reply, *nodepb.Fault) {
	vault, f := readVault(c)
	if f != nil {
		return reply{}, f
	}
	if vault.GetVersion() == 0 {
		return reply{}, fault.New(fault.NotFound, "", "you have no vault")
	}
	media, ok := joinVault(vault)
	if !ok {
		return reply{}, c.unexpected(reads)
	}
	return object(http.StatusOK, struct {
		Header  []byte   `json:"header"`
		Media   []string `json:"media"`
		Version uint64   `json:"version,string"`
	}{vault.GetRow().GetHeader(), media, vault.GetVersion()})
}

// deleteVault: DELETE /v1/vault.
func deleteVault(c *call) (reply, *nodepb.Fault) {
	q := c.ownRequest()
	q.Body = &nodepb.Ask_DeleteVault{DeleteVault: &nodepb.DeleteVault{}}
	return c.confirm(q)
}

// vaultBody is the body of a PUT. Its ids are valid and distinct.
type vaultBody struct {
	header  []byte
	media   []string
	version uint64
}

func readVaultBody(c *call) (b vaultBody, f *nodepb.Fault) {
	seen := map[string]bool{}
	media := array{most: limits.VaultMedia, read: func(item json.RawMessage, path string) *nodepb.Fault {
		var id string
		if f := put(item, &id, path); f != nil {
			return f
		}
		if err := ident.CheckMediaID(id); err != nil {
			return invalid(path, err.Error())
		}
		if !seen[id] {
			seen[id], b.media = true, append(b.media, id)
		}
		return nil
	}}
	switch f = c.read(fields{"header": &b.header, "media": media, "version": &b.version}); {
	case f != nil:
	case len(b.header) == 0:
		f = invalid("header", "is required")
	case len(b.header) > limits.VaultHeader:
		f = fault.New(fault.PayloadTooLarge, "", "header: has %d bytes, and may have at most %d", len(b.header), limits.VaultHeader)
	}
	return b, f
}

// putVault: PUT /v1/vault. It holds the new ids before it writes the vault. If it then fails, the
// sweep drops those holds, as it drops the holds of ids that a vault has stopped listing.
func (a *vaultAPI) putVault(c *call) (reply, *nodepb.Fault) {
	body, f := readVaultBody(c)
	if f != nil {
		return reply{}, f
	}
	listWeight := len(body.media) / vaultIDsPerToken
	if f := c.charge(listWeight); f != nil {
		return reply{}, f
	}
	c.weight += listWeight
	old, f := readVault(c)
	if f != nil {
		return reply{}, f
	}
	if old.GetVersion() != body.version {
		return reply{}, fault.VaultChanged()
	}
	sizes := vaultSizes(old)
	missing, f := a.holdNew(c, body.media, sizes)
	if f != nil {
		return reply{}, f
	}
	order, parts := splitVault(body.media, sizes, old)
	q := c.ownRequest()
	q.Body = &nodepb.Ask_PutVault{PutVault: &nodepb.PutVault{Version: body.version, Row: &storepb.VaultRow{Header: body.header, Order: order}, Parts: parts}}
	written, f := askFor(c, writes, q, (*nodepb.Answer).GetVault)
	if f != nil {
		return reply{}, f
	}
	return object(http.StatusOK, struct {
		Version uint64   `json:"version,string"`
		Missing []string `json:"missing"`
	}{written.GetVersion(), missing})
}

// holdNew holds the ids that have no size yet, and adds their sizes. It returns those that cannot
// be held, or a fault if the others take the vault beyond its limit.
func (a *vaultAPI) holdNew(c *call, media []string, sizes map[string]uint64) (missing []string, f *nodepb.Fault) {
	var added []string
	var kept uint64
	for _, id := range media {
		size, listed := sizes[id]
		if kept += size; !listed {
			added = append(added, id)
		}
	}
	within := limits.AnswerTimeout + time.Duration(len(added))*limits.VaultHoldTime
	c.resetDeadline(within)
	found := make([]uint64, len(added))
	if f := c.forEach(len(added), func(i int) *nodepb.Fault {
		view, f := a.Files.Hold(c.context(), added[i], c.caller.user, within)
		if hasCode(f, fault.NotFound) || f.GetReason() == fault.ReasonVaultFull {
			return nil
		}
		found[i] = view.GetFile().GetSize()
		return f
	}); f != nil {
		return nil, f
	}
	missing, total := []string{}, kept
	for i, id := range added {
		sizes[id], total = found[i], total+found[i]
		if found[i] == 0 { // no file is empty
			missing = append(missing, id)
		}
	}
	if most := uint64(a.MaxBytes()); total > most && total > kept {
		return nil, fault.New(fault.PayloadTooLarge, fault.ReasonVaultFull, "media: the files have %d bytes together, and a vault may keep %d; list fewer", total, most)
	}
	return missing, nil
}
