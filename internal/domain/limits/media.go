package limits

import "time"

// Media.
const (
	MediaBytes         = 16 << 20  // default size of an image, a video or a recording
	MediaDocumentBytes = 100 << 20 // default size of a document
	MediaBytesMax      = 1 << 30   // the most that either may be set to
	MediaQuota         = 1 << 30   // default bytes that a user may upload on one day
	MediaMinCharge     = 64 << 10  // the least that an upload counts toward the quota
	MediaReserve       = 1 << 30   // default disk space that media leaves free, above the store's reserve
	MediaName          = 255       // bytes of a file name
	MediaListed        = 10_000    // uploads of one user that a lookup can find; the oldest are unlisted
	MediaPage          = 100       // results of one lookup
	MediaIDsPerFile    = 65_536    // ids with the same bytes
	MediaHolders       = 256       // users and groups with the same id as their picture
	MediaTransfers     = 2048      // uploads and downloads on one node at once
	MediaUploadsOfUser = 16        // uploads of one user on one node at once
	MediaUnfinished    = 64        // unfinished resumable uploads of one user on one node
	MediaMetadata      = 4096      // bytes of the header Upload-Metadata
	TakeDownRows       = 1024      // rows after which a step of a takedown begins no further id
	MediaDeletions     = 32        // ids that a sweep, or the deletion of an account, removes at once

	// MediaStall is how long a client may send or read nothing during a transfer.
	MediaStall = 30 * time.Second
	// MediaPending is how long an id may wait for its file to be stored.
	MediaPending = time.Hour
	// MediaResumeWithin is how long a resumable upload is kept after its last change.
	MediaResumeWithin = 24 * time.Hour
	// MediaLinkPeriod is how long all signed links to an id are the same. Each works for
	// one more period after that.
	MediaLinkPeriod = time.Hour
	// MediaSweepEvery is the default time between two sweeps of a node's files.
	MediaSweepEvery = 10 * time.Minute
	// MediaScrubBytes is how much one sweep reads to look for damage.
	MediaScrubBytes = 1 << 30
)

// The vault.
const (
	VaultHeader = 64 << 10 // bytes
	VaultMedia  = 16_384   // ids that one vault lists
	VaultBytes  = 10 << 30 // default size of the files that one vault lists, together
	VaultBody   = 2 << 20  // the REST body that writes a vault
	VaultsPerID = 8192     // vaults that hold the same id

	// VaultHoldTime is how much longer a write of a vault may take for each id that it adds.
	VaultHoldTime = 2 * time.Millisecond
)

// Files in history.
const (
	MessageHoldsPage = 256    // holds that one step lists or deletes
	CheckHoldsSteps  = 16_384 // steps of an outbox that are searched for holds; with more, expired ids wait

	// An expired id waits one time to live, within these bounds, before the sweep looks for late holds.
	LateHoldMin = 10 * time.Second
	LateHoldMax = 24 * time.Hour
)
