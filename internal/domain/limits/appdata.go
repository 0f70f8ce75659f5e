package limits

// What an application adds to messages, users and groups.
const (
	SendMedia = 32       // ids in send.media
	Mentions  = 64       // ids in send.mentions
	Draft     = 32 << 10 // bytes of typing.draft
	Data      = 4 << 10  // bytes of a user's or group's data, without white space
	DataDepth = 16       // its nesting
	GroupKey  = 256      // bytes
)

// Drafts in groups.
const (
	DraftFanout   = 4 << 20 // a draft's bytes times the members; a longer one becomes plain typing
	DraftDelivery = 128     // so many bytes count as one more delivery in the group's rate
	DraftsQueued  = 128     // broadcasts that wait in a shard; further drafts are dropped
)
