// Package faultfs is a FUSE file system for tests that can lose unsynced data, fail and fill
// up. Any process can open, map and sync files on it as on a disk. A seed decides what a power
// cut leaves of unsynced data.
//
// An fsync or msync of a file makes its pages and size durable. An fsync of a directory makes
// all names durable. Of the rest, a power cut keeps each page independently (each sector, for
// a torn page), and a prefix of the changes to names and sizes. So, as on btrfs, syncing a
// file does not make any name durable. ext4 and XFS give more: there, syncing any file also
// persists earlier changes to names.
//
// [Disk] is the state, and outlives mounts; [Disk.Mount] serves it. The process
// that mounts it must not touch the files itself.
package faultfs
