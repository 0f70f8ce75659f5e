// Package processor reports the CPU time of this process and lowers its scheduling
// priority. Password hashers and benchmark load generators use it to stay out of
// the node's way. The node itself never changes its priority.
package processor
