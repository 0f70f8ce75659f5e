package settings

import (
	"net"

	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/cluster/certs"
	"github.com/rookery-im/rookery/cluster/enroll"
	"github.com/rookery-im/rookery/cluster/media"
	"github.com/rookery-im/rookery/cluster/membership"
	"github.com/rookery-im/rookery/cluster/status"
	"github.com/rookery-im/rookery/outbound/push"
)

// This file gives package node what it builds its parts from. The types of the parts' settings have no exported
// methods, because programs see those types.

func (c Config) IsGateway() bool                           { return c.Place.isGateway() }
func (c Config) IsDataNode() bool                          { return c.Place.isDataNode() }
func (c Config) HasOwnCA() bool                            { return c.Place.ownCA }
func (c Config) HasACME() bool                             { return c.ACME.enabled() }
func (c Config) LacksOwnFile() bool                        { return len(c.unusable) > 0 }
func (c Config) Addresses() agent.Addresses                { return c.Place.addresses() }
func (c Config) AddressesToRemember() enroll.Addresses     { return c.Place.addressesToRemember() }
func (c Config) Credentials() ([]byte, *certs.Pair, error) { return c.Place.credentials() }
func (c Config) PushSenders() (push.Config, error)         { return c.Push.senders() }
func (c Config) OpenBucket() (*media.Bucket, error)        { return c.Media.S3.bucket() }
func (c Config) DescribeBucket() string                    { return c.Media.S3.describe() }
func (c Config) AdminWarning(at net.Addr) *status.Problem  { return c.AdminLock.warning(at) }
func (c Config) Lookup() membership.Lookup                 { return c.Bootstrap.lookup }

// ReplaceDNS is for tests.
func ReplaceDNS(c *Node, lookup membership.Lookup) { c.Bootstrap.lookup = lookup }
