package e2ee

// Deliberate bugs, each enabled by the build tag of its name and caught by a test
// (.ci/mutants.txt):
//
//   - mutant_noepoch: an encrypted group message names no epoch.
//   - mutant_plainnewcomer: a newcomer ignores the group's field "encrypted".
//   - mutant_oldsession: a device goes on sending in the Olm sessions of an earlier run.
