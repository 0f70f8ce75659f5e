package user

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/actors/actor"
	"github.com/rookery-im/rookery/internal/fault"
	"github.com/rookery-im/rookery/internal/feature"
	"github.com/rookery-im/rookery/internal/ident"
	"github.com/rookery-im/rookery/persistence/mailbox"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
	storepb "github.com/rookery-im/rookery/proto/rookery/store/v1"
)

const (
	vaultRow     mailbox.Kind = 'V' // no key: VaultRow
	vaultPartRow mailbox.Kind = 'W' // number 1: VaultPart
)

func vaultPartKey(number byte) string { return string([]byte{number}) }

// vaultFeature is the user's vault: an opaque header, and a list of media ids. The API compares
// the lists and holds the new ids, so that the loop only checks the version and writes rows.
func vaultFeature() userFeature {
	inUse := (*storepb.AccountRow).GetHasVault
	return userFeature{
		tables: []tableSpec{
			{kind: vaultRow, inUse: inUse},
			{kind: vaultPartRow, inUse: inUse},
		},
		handlers: []handler{{
			body: (*nodepb.Ask_GetVault)(nil), level: feature.Recovery,
			run: func(t *stepper, ask *nodepb.Ask) {
				t.effect(actor.ReadRows{Query: vaultQuery{request: ask.GetRequest(), account: t.account.GetCreated()}})
			},
		}, {
			body: (*nodepb.Ask_PutVault)(nil), level: feature.Recovery, run: putVault,
		}, {
			body: (*nodepb.Ask_DeleteVault)(nil), level: feature.Recovery, run: deleteVault,
		}, {
			body: (*nodepb.Ask_VaultLists)(nil), public: true, run: vaultLists,
		}, {
			body: (*nodepb.Ask_HasAccount)(nil), public: true, run: hasAccount,
		}},
	}
}

// vaultVersion is 0 for an account without a vault.
func vaultVersion(a *storepb.AccountRow) uint64 {
	if !a.GetHasVault() {
		return 0
	}
	return a.GetVaultVersion()
}

func putVault(t *stepper, ask *nodepb.Ask) {
	m := ask.GetPutVault()
	if m.GetVersion() != vaultVersion(t.account) {
		t.fail(ask, fault.VaultChanged())
		return
	}
	t.setRow(vaultRow, "", m.GetRow())
	for _, part := range m.GetParts() {
		if key := vaultPartKey(byte(part.GetNumber())); len(part.GetIds()) == 0 {
			t.deleteRow(vaultPartRow, key)
		} else {
			t.setRow(vaultPartRow, key, part)
		}
	}
	t.account.HasVault, t.account.VaultVersion = true, max(t.account.GetVaultVersion(), t.ctx.Era.Floor())+1
	t.putAccount()
	t.answer(ask, &nodepb.Answer{Body: &nodepb.Answer_Vault{Vault: &nodepb.Vault{Version: t.account.GetVaultVersion()}}})
}

func deleteVault(t *stepper, ask *nodepb.Ask) {
	if t.account.GetHasVault() {
		t.deleteRows(vaultRow, "")
		t.deleteRows(vaultPartRow, "")
		t.account.HasVault = false
		t.putAccount()
	}
	t.done(ask)
}

func vaultLists(t *stepper, ask *nodepb.Ask) {
	id := ask.GetVaultLists().GetId()
	part := decodeRow[storepb.VaultPart](t.State, vaultPartRow, vaultPartKey(ident.VaultPart(id)))
	if !slices.Contains(part.GetIds(), id) {
		t.fail(ask, fault.New(fault.NotFound, "", "id: is not in the user's vault"))
		return
	}
	t.done(ask)
}

func hasAccount(t *stepper, ask *nodepb.Ask) {
	if !t.exists() || t.account.GetCreated() != ask.GetHasAccount().GetAccount() {
		t.fail(ask, fault.New(fault.NotFound, "", "user: the account was deleted"))
		return
	}
	t.done(ask)
}

// vaultQuery answers GetVault from the stored rows, so that the actor need not keep them in memory.
// It reads the version there too, because a later step of the same batch may write the vault.
type vaultQuery struct{ request, account uint64 }

// Run implements actor.Query.
func (q vaultQuery) Run(rows actor.Rows) (proto.Message, error) {
	v := &nodepb.Vault{}
	var rowErr, partsErr error
	account, err := getRow[storepb.AccountRow](rows, mailbox.Account, nil)
	if account.GetHasVault() && account.GetCreated() == q.account {
		v.Version = account.GetVaultVersion()
		v.Row, rowErr = getRow[storepb.VaultRow](rows, vaultRow, nil)
		v.Parts, partsErr = readVaultParts(rows)
	}
	return &nodepb.Answer{Request: q.request, Body: &nodepb.Answer_Vault{Vault: v}}, cmp.Or(err, rowErr, partsErr)
}

func readVaultParts(rows actor.Rows) (parts []*storepb.VaultPart, err error) {
	err = rows.Scan(byte(vaultPartRow), nil, nil, func(_, value []byte) error {
		part := &storepb.VaultPart{}
		parts = append(parts, part)
		if err := part.UnmarshalVT(value); err != nil {
			return err
		}
		return damagedIf(len(part.GetIds()) != len(part.GetSizes()), "%d ids with %d sizes in a vault", len(part.GetIds()), len(part.GetSizes()))
	})
	return parts, err
}

// VaultMedia reads the media ids that a user's vault keeps.
func VaultMedia(rows actor.Rows) (ids []string, err error) {
	parts, err := readVaultParts(rows)
	if err != nil {
		return nil, err
	}
	for _, part := range parts {
		for i, id := range part.GetIds() {
			if part.GetSizes()[i] > 0 {
				ids = append(ids, id)
			}
		}
	}
	return ids, nil
}
