package limits

import "time"

// Faults of actors.
const (
	FirstTrial    = time.Second // after which a quarantined actor is tried again; each failure doubles it
	LongestTrial  = time.Minute // the longest time between two trials
	TrialsPerTick = 8           // that one shard begins
	FaultMemory   = time.Hour   // for which a leader remembers the fault of an actor that works again
	FaultyActors  = 1024        // that one shard remembers, besides those with parked steps or a reprieve
	FaultCause    = 200         // characters of a fault's description

	ParkedPage     = 128  // parked steps that an actor takes in one tick
	ParkedInMemory = 256  // steps that arrive during a trial, and that it keeps in memory
	DeletedPage    = 1024 // rows of a quarantined actor that one batch deletes

	LongestReprieve = TimeToLive  // after a quarantine, in which nothing of the user expires by age
	ReprieveMemory  = time.Hour   // for which the row of a reprieve outlasts it
	LateCopy        = time.Minute // after which a parked copy of a sent message renews its files when it arrives

	StuckSeconds = 5 // for which one call into an actor may compute, before the node is unhealthy
)
