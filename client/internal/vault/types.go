package vault

import (
	"encoding/json"

	"github.com/rookery-im/rookery/client/internal/e2ee"
)

// Device is the encryption of this device; e2ee.Machine implements it.
type Device interface {
	Refresh()
	Status() e2ee.Status
	Secrets(stored []byte) []byte
	SecretsVersion() uint64
	Restore(secrets []byte) error
	Share(value []byte)
	Shared() [][]byte
	Siblings() (devices []uint32, current bool)
	IsChannel(group string) bool
	Notify(e2ee.Notice)
}

// Changed is the type of the notice that another device has changed the vault. Its payload is
// Created, Replaced or Deleted.
const Changed e2ee.NoticeType = "vault"

// The payloads of a Changed notice.
const (
	Created  = "created"
	Replaced = "replaced"
	Deleted  = "deleted"
)

// The reasons with which a Request is refused, besides e2ee.ReasonNotApproved.
const (
	ReasonMistyped    = "mistyped_recovery_key"
	ReasonWrongKey    = "wrong_recovery_key"
	ReasonNoVault     = "no_vault"
	ReasonDamaged     = "vault_damaged"
	ReasonLocked      = "vault_locked"
	ReasonUnavailable = "vault_unavailable"
	ReasonBadHistory  = "bad_history"
)

var (
	errMistyped    = refusal(ReasonMistyped, "the recovery key has a typing error: compare its 32 characters with your copy")
	errWrongKey    = refusal(ReasonWrongKey, "this recovery key does not open the vault: it may have been replaced, or belong to another account")
	errNoVault     = refusal(ReasonNoVault, "this account has no vault: no recovery key was made, or it was deleted")
	errDamaged     = refusal(ReasonDamaged, "the vault on the server is damaged: make a new recovery key on a device that has your chats")
	errLocked      = refusal(ReasonLocked, "this device cannot open the account's vault: enter the recovery key")
	errNewerFormat = refusal(ReasonLocked, "a newer program has written the vault: update this one")
	errBadHistory  = refusal(ReasonBadHistory, "the history is not a history file of version 1")
	errNotApproved = refusal(e2ee.ReasonNotApproved, "this device is not approved: approve it from another of your devices, or enter your recovery key")
)

func refusal(reason, message string) *e2ee.Refusal {
	return &e2ee.Refusal{Reason: reason, Message: message}
}

func unavailable(why string) *e2ee.Refusal {
	return refusal(ReasonUnavailable, "the vault is not available now: "+why)
}

// Action is what a Request asks for.
type Action string

// The actions of an application.
const (
	Create  Action = "create"
	Recover Action = "recover"
	Inspect Action = "status"
	Save    Action = "flush"
	Delete  Action = "delete"
)

// Request is a call of the application that needs the server.
type Request struct {
	Action Action
	// Key is for Recover, as the user typed it. For Create, it is one from NewKey, or empty.
	Key string
	// Compare is for Save, and has summaries of messages; see parseSummary.
	Compare []string
	// History and Overwrite are for Create.
	History   string
	Overwrite bool
}

// Result ends a Request. It has a Refusal, or the field of its action.
type Result struct {
	Refusal   *e2ee.Refusal `json:"-"`
	Key       string        `json:"key,omitempty"`
	Recovered *Recovered    `json:"recovered,omitempty"`
	Status    *Status       `json:"status,omitempty"`
	// Compared has a letter for each summary in Compare. It is empty if the device keeps no vault.
	Compared string `json:"compared,omitempty"`
}

// Recovered is the result of Recover. The SDKs document its fields.
type Recovered struct {
	History  string `json:"history"`
	Messages int    `json:"messages"`
	Lost     int    `json:"lost"`
	Approved bool   `json:"approved"`
}

// Status is the result of Inspect. The SDKs document its fields.
type Status struct {
	Exists   bool   `json:"exists"`
	Active   bool   `json:"active"`
	Pending  int    `json:"pending"`
	Messages int    `json:"messages"`
	Size     int64  `json:"size"`
	Limit    int64  `json:"limit"`
	Dropped  int    `json:"dropped"`
	SavedAt  int64  `json:"savedAt,omitempty"` // Unix milliseconds
	Offline  bool   `json:"offline"`
	Problem  string `json:"problem,omitempty"`
}

// Call is an upload if Upload is set, a download if Download is, and otherwise a REST request.
type Call struct {
	ID     uint64 `json:"id"`
	Method string `json:"method,omitempty"`
	Path   string `json:"path,omitempty"`
	Body   string `json:"body,omitempty"` // JSON
	// Upload is a document to upload as it is. The answer's body is its media id.
	Upload []byte `json:"upload,omitempty"`
	// Download is the media id of a file with at most Size bytes.
	Download string `json:"download,omitempty"`
	Size     int    `json:"size,omitempty"`
}

// Answer is the outcome of a Call.
type Answer struct {
	// Code is empty after a success. Otherwise it is the server's, or any other word if there was no answer.
	Code    string
	Reason  string
	Message string
	Body    []byte
}

// toJSON encodes one of this package's own types, which cannot fail.
func toJSON(v any) []byte {
	encoded, _ := json.Marshal(v)
	return encoded
}
