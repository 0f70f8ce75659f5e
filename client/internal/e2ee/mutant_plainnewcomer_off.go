//go:build !mutant_plainnewcomer

package e2ee

const mutantPlainNewcomer = false
