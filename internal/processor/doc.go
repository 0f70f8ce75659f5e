// Package processor reports the CPU time and limit of this process, and lowers its scheduling
// priority. Password hashers and benchmark load generators do that to stay out of
// the node's way. The node itself never changes its priority.
package processor
