// Package processor is how a process shares the machine's processors: how much of
// them it has taken, that it gives way to everybody else, or its threads to one of them.
package processor
