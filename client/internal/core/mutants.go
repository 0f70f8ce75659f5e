package core

// Deliberate bugs, each enabled by the build tag of its name and caught by a test
// (.ci/mutants.txt):
//
//   - mutant_earlyack: what was received is acked before it is taken.
//   - mutant_nowindow: results are not synced until something else is.
