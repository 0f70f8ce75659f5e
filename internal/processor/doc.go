// Package processor reports the CPU time and limit of this process, and lowers its scheduling
// priority. Password hashers and benchmark load generators lower their priority so that they do
// not slow the node down. The node itself never changes its priority.
package processor
