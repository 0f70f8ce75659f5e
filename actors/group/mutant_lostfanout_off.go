//go:build !mutant_lostfanout

package group

const mutantLostFanout = false
