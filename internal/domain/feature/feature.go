// Package feature names the cluster feature levels.
//
// A level stands for a set of rows, log entries and peer messages. A node
// writes or sends those of a level only once the cluster's active level has
// reached it, because an older binary would stop on them or skip them. The
// operator raises the active level with "rookery ctl upgrade finalize" after
// every member runs a binary that supports it. It never falls.
//
// Code compares the level with a constant that names the feature which it guards, and never
// with a number. Everything up to [Oldest] needs no guard. The table of migrations in
// cluster/control says what each level adds, and docs/internals/feature-levels.md how to add to one.
package feature

import (
	"github.com/rookery-im/rookery/internal/domain/fault"
	nodepb "github.com/rookery-im/rookery/proto/rookery/node/v1"
)

// Level is a cluster feature level. Each includes all lower ones.
type Level uint32

// The levels. Append only: their numbers are on disk and on the wire.
const (
	// Base is the level of release 0.1. A node that advertises no level has this one.
	Base Level = iota
	Level1
	Level2
	Level3
	Level4
	Level5
	Level6
	Level7  // release 0.2
	Level8  // release 0.3
	Level9  // release 0.4
	Level10 // release 0.5
	Level11 // release 0.6
	Level12 // releases 0.7 and 0.8
	Level13 // release 0.9
	Level14 // release 0.10

	end // new levels go above this line
)

// Newest is the highest level that this binary supports.
const Newest = end - 1

// Oldest is the lowest level at which this binary runs. It reads the data of every level, and
// raises a cluster below Oldest before it runs any actor. See package upgrade.
const Oldest = Level12

// OldestPeer is the level that another node's binary must support, even while the cluster is below that level. It is
// above Oldest to exclude release 0.8, which supports Oldest but depends on messages that this binary does not send.
const OldestPeer = Level13

// Features of level 13.
const (
	AddMembers      = Level13 // nodepb.AddMembers
	ListedPeers     = Level13 // nodepb.ListConversations.Peers
	EndedDevices    = Level13 // storepb.AccountRow.EvictedNumbers and UnlinkedDevices
	ClosedGroups    = Level13 // nodepb.CloseGroup, and the field closed of rows, events and updates
	RemovalBacklogs = Level13 // a channel's core.BacklogRow
	Reprieves       = Level13 // storepb.ReprieveRow
	ReceiptsPeriods = Level13 // receipts_period in storepb.Profile and storepb.Watermark
)

// Features of level 14.
const (
	EventIndex        = Level14 // mailbox.JobIndex
	Lifetimes         = Level14 // storepb.Message.Lifetime
	UnencryptedGroups = Level14 // unencrypted_era in events, updates and rows, and storepb.Step.GroupEncrypted
)

// Require returns nil if the active level l includes need. Otherwise it returns
// the failed_precondition error for the call or option named by what.
func (l Level) Require(need Level, what string) *nodepb.Fault {
	if l >= need {
		return nil
	}
	return fault.New(fault.FailedPrecondition, "",
		"%s needs cluster feature level %d, and the cluster is at level %d: the operator must upgrade every node, then run `rookery ctl upgrade finalize`",
		what, need, l)
}
