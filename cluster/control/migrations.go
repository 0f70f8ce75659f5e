package control

import (
	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/internal/domain/feature"
)

// migration rewrites the meta group's rows of the previous level for its own.
type migration func(*Control, *draft) error

// migrations has a row for each feature level, with what the level adds. The meta group runs them in order,
// in the batch that raises the level.
//
// A migration rewrites no row of a shard, because that would take as long as reading all data. Where a level has
// changed the rows of actors, the code that loads those rows reads both forms.
var migrations = [feature.Newest + 1]migration{
	// Release 0.2.
	feature.Level1: onlyAdds,                  // the level in the data directory and in the cluster's row
	feature.Level2: onlyAdds,                  // groups
	feature.Level3: onlyAdds,                  // channels, refresh tokens, bans, and reserved names, which package directory fills in
	feature.Level4: onlyAdds,                  // media, contacts and status posts
	feature.Level5: (*Control).ensureVAPIDKey, // push, webhooks, API keys and the conversation list
	feature.Level6: onlyAdds,                  // the key directory
	feature.Level7: onlyAdds,                  // records, such as leases and join tokens, and the names of nodes

	// Releases 0.3 to 0.6. A member's row gets its new fields when the node next describes itself.
	feature.Level8:  onlyAdds,          // history, moderation, vaults, timers, cluster settings and summaries of mailboxes
	feature.Level9:  onlyAdds,          // the members' keys and limits, the stored time and purges
	feature.Level10: onlyAdds,          // the members' statements, and parked updates
	feature.Level11: recordInheritance, // each member's record of what it has inherited

	// Releases 0.7 and 0.8.
	feature.Level12: onlyAdds, // read receipts that are turned off

	// Release 0.9.
	feature.Level13: recordInheritance, // keepOrder, erasures of events, and the features that package feature names; the records lose the former default of history-quota

	// Release 0.10.
	feature.Level14: onlyAdds, // the features of this level are listed in package feature
}

// onlyAdds is the migration of a level at which every earlier row keeps its meaning.
func onlyAdds(*Control, *draft) error { return nil }

// recordInheritance stores what each member takes from the others, as serviceCluster reads that from the older rows.
func recordInheritance(_ *Control, d *draft) error {
	d.storeRecords(serviceCluster(d.ordered(), d.settings, d.level()))
	return nil
}

// migrateTo raises the cluster to a level, through every level between. A lower level changes nothing.
func (c *Control) migrateTo(d *draft, level feature.Level) error {
	for next := d.level() + 1; next <= level; next++ {
		if err := migrations[next](c, d); err != nil {
			return err
		}
		d.cluster = proto.CloneOf(d.cluster)
		d.cluster.Level = uint32(next)
		d.put(kindCluster, nil, d.cluster)
		d.viewChanged = true
	}
	return nil
}

// migrateToOldest raises the cluster of an earlier release, before this binary decides anything for it. The
// leader asks no member, because only nodes that support feature.Oldest get its messages.
func (c *Control) migrateToOldest(d *draft) error {
	if len(d.members) == 0 {
		return nil // bootstrap sets the level of a new or restored cluster
	}
	return c.migrateTo(d, feature.Oldest)
}
