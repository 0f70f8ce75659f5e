// Package target controls the node under test: either a running node, or one started for the run as
// a child process. It creates users through the admin API, reads metrics, and kills and restarts
// its own node when a scenario asks.
package target
