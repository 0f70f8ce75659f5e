package limits

import "time"

// Contacts and status posts.
const (
	Contacts       = 4096      // on one user's list
	LookupIDs      = 1000      // ids that a user may look up on one day
	Statuses       = 32        // posts of one user that have not expired
	StatusAudience = 1024      // ids in a post's only or except
	StatusViewers  = 1024      // viewers that one post records; later ones are left out
	StatusAuthors  = 1024      // contacts that are asked for one page of posts
	StatusPage     = 512 << 10 // bytes of the payloads in one page

	// StatusLife is how long a post lasts.
	StatusLife = 24 * time.Hour
)
