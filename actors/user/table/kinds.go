package table

import (
	"github.com/rookery-im/rookery/persistence/mailbox"
)

// The kinds of row of a user's features, each with its key (sizes in bytes) and its value.
// None may be Reserved in package mailbox.
const (
	Blocks        mailbox.Kind = 'b' // user id: BlockRow
	Contacts      mailbox.Kind = 'p' // user id: ContactRow
	Lookups       mailbox.Kind = 'L' // no key: LookupRow
	Strangers     mailbox.Kind = '5' // no key, or "k" for lookups of keys: StrangersRow
	Memberships   mailbox.Kind = 'g' // group id: MembershipRow
	AdminChannels mailbox.Kind = 'C' // channel id: empty; those in which the user may have posted, also after it has left
	Mutes         mailbox.Kind = 'l' // mailbox.Peer: MuteRow
	Timers        mailbox.Kind = '3' // user id: TimersRow
	Skipped       mailbox.Kind = 'k' // device 4: SkippedRow
	PushTargets   mailbox.Kind = 'f' // device 4: PushTarget
	Pushed        mailbox.Kind = 'z' // device 4: PushedRow, exactly for the devices with a PushTarget
	Statuses      mailbox.Kind = 'y' // time 8, part 1: StatusRow, StatusPayloadRow or StatusViewersRow
	Identities    mailbox.Kind = 'I' // device 4: IdentityRow
	PrekeyIndexes mailbox.Kind = 'J' // device 4: PrekeyIndex
	Prekeys       mailbox.Kind = 'K' // device 4, number 4: Prekey
	HiddenKeys    mailbox.Kind = '6' // device 4: HiddenKeysRow; only releases up to 0.8 write it
	Vault         mailbox.Kind = 'V' // no key: VaultRow
	VaultParts    mailbox.Kind = 'W' // number 1: VaultPart
)
