// Package observe collects, on one node, what an operator asks about actors.
//
// Shells report to the node's [Tracer] and [Meter] from any goroutine. While nobody asks, that costs
// one atomic load. Cores only return an [Event], which the host passes on once it is durable.
// Package node/internal/observer joins the results of all nodes.
package observe
