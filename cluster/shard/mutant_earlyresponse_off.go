//go:build !mutant_earlyresponse

package shard

const mutantEarlyResponse = false
