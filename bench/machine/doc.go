// Package machine describes the machine of a run: CPUs, kernel, file system, the resources that a
// process has used, and the time to sync 4 KiB.
package machine
