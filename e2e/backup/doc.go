// Package backup tests backups and restores: what a restored cluster holds, what its clients see, and
// what happens when a backup fails or a node returns to a snapshot of its disk.
package backup
