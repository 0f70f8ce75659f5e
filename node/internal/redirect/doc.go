// Package redirect decides how fast a draining node sends its clients away, and where to.
//
// The rate follows what the other nodes report, as TCP's congestion control follows the delay of a path.
// It starts low, rises while hellos take about as long as usual, and halves when they keep taking much longer.
// The measure is relative, so a slow disk or a distant zone does not slow a drain down.
// The rate also halves while the clients do not arrive; in a shutdown it rises again if that has not helped.
// No client leaves while no node has room for it, until the time is up, or a shutdown leaves the cluster without a majority.
//
// The package does no I/O, and the caller passes in the time.
package redirect
