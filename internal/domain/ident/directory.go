package ident

import (
	"strconv"
)

// DirectoryOf returns the first directory id that falls in a shard. Requests are routed by
// id only.
func DirectoryOf(shard uint32, shardOf func(id string) uint32) string {
	for n := 0; ; n++ {
		if id := DirectoryPrefix + strconv.Itoa(n); shardOf(id) == shard {
			return id
		}
	}
}
