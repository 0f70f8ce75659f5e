// Package backup tests backups and restores: what a restored cluster contains, what its clients see, and what happens when a
// backup fails or a node is rolled back to a disk snapshot.
package backup
