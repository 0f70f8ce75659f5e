// Package media tests files: uploads, downloads, expiry and takedowns, on disk, in S3 and in a cluster.
package media
