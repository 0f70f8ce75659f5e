package settings

import (
	"cmp"
	"encoding/json"
	"errors"
	"math"
	"path/filepath"
	"reflect"

	"github.com/rookery-im/rookery/cluster/backup"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/control/service"
	"github.com/rookery-im/rookery/cluster/retention"
	"github.com/rookery-im/rookery/persistence/datadir"
	"github.com/rookery-im/rookery/transport/auth/keyset"
)

// This file turns the fields of a Config into the values that the cluster stores, and back.

// serviceField returns a pointer to the field of a setting that the node can take from its cluster, or nil.
func (c *Config) serviceField(name string) any {
	if s := row(name); s != nil && (s.Scope != Machine || s.isLive) {
		return s.kind.field(c)
	}
	return nil
}

// liveField is serviceField for the settings that the cluster can change while the node runs.
func (c *Config) liveField(name string) any {
	if s := row(name); s != nil && s.Live() {
		return s.kind.field(c)
	}
	return nil
}

// keyOfSetting returns the key under which the cluster stores a setting.
func keyOfSetting(name string) string {
	if s := row(name); s != nil && s.Live() {
		return cmp.Or(s.formerName, name)
	}
	return name
}

func settingOfKey(key string) string {
	for _, s := range rows() {
		if s.formerName == key && s.Live() && key != "" {
			return s.Name
		}
	}
	return key
}

// ServiceFiles returns the fields that name the files which the service may need. issuer-keys may be a URL instead.
func (c *Config) ServiceFiles() map[string]*string {
	files := map[string]*string{}
	for _, s := range rows() {
		if s.content != nil {
			files[s.Name] = s.kind.field(c).(*string)
		}
	}
	return files
}

// FilePath returns the file that one of the service's settings names, or "".
func (c *Config) FilePath(name string) string {
	if s := row(name); s != nil && s.content != nil && (s.kind.isFile || !keyset.IsURL(s.value(c).String())) {
		return s.value(c).String()
	}
	return ""
}

// serviceValue returns a setting as the cluster stores it.
func (c *Config) serviceValue(name string) string {
	value := c.serviceField(name)
	switch {
	case c.FilePath(name) != "", c.unusable[name] != nil:
		return service.File
	case name == retention.QuotaSetting && c.HistoryQuota == 0:
		value = int64(math.MaxInt64)
	case name == "backup-to":
		value = absoluteLocation(c.Backup.To) // another node has another working directory
	}
	text, _ := json.Marshal(value) // Validate has refused the numbers that JSON lacks
	return string(text)
}

func absoluteLocation(location string) string {
	if dir, err := backup.ParseLocation(location); err == nil && dir != "" {
		if path, err := filepath.Abs(dir); err == nil {
			return path
		}
	}
	return location
}

// Statements returns the service's settings that the operator has given, or that a program has changed.
func (c *Config) Statements() service.Values {
	given := map[string]bool{}
	if c.Settings != nil {
		for _, s := range c.Settings.List(nil) {
			given[s.Name] = s.Source != "default" && s.Source != "program"
		}
	}

	stated, defaults := service.Values{}, DefaultConfig()
	for _, s := range rows() {
		if s.usedBy == 0 && s.content == nil {
			continue
		}
		value := c.serviceValue(s.Name)
		changed := value != defaults.serviceValue(s.Name) && (!service.IsZero(value) || s.zero == isOff)
		hasSay := c.Place.isDataNode() || s.usedBy != dataNodes
		if hasSay && (given[s.Name] || changed) {
			stated[s.Name] = value
		}
	}
	return stated
}

func (p ClusterConfig) serviceRoles() service.Roles {
	return control.Member{Roles: p.Roles}.ServiceRoles()
}

// mayInherit reports whether the node joins a cluster or belongs to a cluster. The cluster's settings may then need the node's files.
func (c *Config) mayInherit() bool {
	at, err := datadir.ReadIdentity(c.Data)
	return len(c.Place.Join) > 0 || c.Place.JoinToken != "" || err == nil && at.Begun
}

// dropSpareFiles clears the files for which the other settings have no use, and returns the settings that named them.
func (c *Config) dropSpareFiles() (dropped []string) {
	for _, s := range rows() {
		if s.feature != "" && c.FilePath(s.Name) != "" && !row(s.feature).isFeatureOn(c) {
			s.reset(c)
			dropped = append(dropped, s.Name)
		}
	}
	return dropped
}

// setField stores a value of the cluster in a result of liveField.
func setField(field any, value string) error {
	if field == nil {
		return errors.New("this version cannot change the setting without a restart")
	}
	to := reflect.ValueOf(field).Elem()
	decoded := reflect.New(to.Type()) // not the field, whose list other configurations share
	if json.Unmarshal([]byte(value), decoded.Interface()) != nil {
		return errors.New("this version cannot read the value")
	}
	to.Set(decoded.Elem())
	return nil
}
