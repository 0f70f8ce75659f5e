package node

import "context"

// createCluster makes this running node the first of a new cluster. Only the first loop calls it.
func (n *Node) createCluster() error {
	if err := n.dir.Elect(); err != nil {
		return err
	}
	create := n.countShards()
	for _, l := range n.shardLoops[1:] { // no loop ever waits for the first
		if err := l.call(context.Background(), func() error { return l.replicas.Create(create[l]) }); err != nil {
			return err
		}
	}
	if err := n.first.replicas.Create(create[n.first]); err != nil {
		return err
	}
	return n.dir.Established()
}
