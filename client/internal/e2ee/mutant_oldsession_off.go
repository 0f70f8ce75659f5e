//go:build !mutant_oldsession

package e2ee

const mutantOldSession = false
