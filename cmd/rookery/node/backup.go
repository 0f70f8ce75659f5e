package node

import (
	"net/http"

	records "github.com/rookery-im/rookery/actors/media"
	"github.com/rookery-im/rookery/cluster/backup"
)

func (n *Node) openBackups() {
	n.backups = backup.Start(backup.Config{
		Node: n.dir.Node(), Cluster: n.agent, Media: n.media, Export: n.replicas.Export,
		NewLister: func() backup.FileLister { return &records.FileLister{} }, Log: n.cfg.Log.With("part", "backup"), Registry: n.registry,
	})
}

func (n *Node) serveBackupRows(w http.ResponseWriter, r *http.Request) { n.backups.ServeRows(w, r) }
