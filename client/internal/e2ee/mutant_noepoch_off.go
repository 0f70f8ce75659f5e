//go:build !mutant_noepoch

package e2ee

const mutantNoEpoch = false
