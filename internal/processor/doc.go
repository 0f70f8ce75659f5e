// Package processor is how a process shares the machine's processors: how much of
// them it has taken, and that it gives way to everybody else.
package processor
