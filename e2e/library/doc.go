// Package library tests the JSON protocol of librookery against a node in the same process.
package library
