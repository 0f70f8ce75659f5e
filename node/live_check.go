package node

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
)

// inUse clears what the node's roles do not use, and the details of each feature that is off. Unlike at a
// start, those are no faults, because an operator sets them one at a time and turns the feature on last.
func (c Config) inUse() Config {
	gateway, data := c.Place.isGateway(), c.Place.isDataNode()
	if !gateway {
		c.Registration, c.BeforeSend.URL, c.Web.ICEServers, c.Web.TURNSecretFile = "open", "", nil, ""
	}
	if c.Registration != "webhook" {
		c.Webhook = Webhook{}
	}
	if !gateway || c.Issuer.Name == "" {
		c.Issuer, c.Web.ClientID, c.Web.ClientSecretFile, c.Web.LoginParameters = defaultIssuer(), "", "", ""
	}
	if c.Media.S3.URL == "" {
		c.Media.S3 = S3Config{}
	}

	if !data {
		c.Events, c.Push.FCMURL = EventsConfig{SecretFile: c.Events.SecretFile}, ""
	}
	if !data || c.Backup.To == "" {
		c.Backup = BackupConfig{}
	}
	if c.Backup.S3.Endpoint == "" {
		c.Backup.S3 = S3Config{}
	}
	if p := &c.Push; !data || p.APNsKeyID == "" {
		p.APNsKeyFile, p.APNsKeyID, p.APNsTeamID, p.APNsTopic, p.APNsURL = "", "", "", "", ""
	}
	return c
}

// dropFaulty drops the cluster's values that the first fault names, and reports whether it has. Those of
// failSafeField stay in force, and only get their problems.
func (c *liveConfig) dropFaulty() (dropped bool) {
	c.faults = faultsOf(c.inUse().validate())

	for _, f := range c.faults {
		for _, name := range f.Settings {
			if c.applied[name] != "" && c.failSafeField(name) == nil {
				c.drop(name, f.Error())
				dropped = true
			}
		}
		if dropped {
			return true
		}
	}
	for _, f := range c.faults {
		for _, name := range f.Settings {
			if c.applied[name] != "" {
				c.problems[name] = f.Error()
			}
		}
	}
	return false
}

func faultsOf(err error) (faults []*Fault) {
	if all := (interface{ Unwrap() []error })(nil); errors.As(err, &all) {
		for _, err := range all.Unwrap() {
			if f, ok := errors.AsType[*Fault](err); ok {
				faults = append(faults, f)
			}
		}
	}
	return faults
}

// Check implements agent.Settings. It refuses only what the change itself breaks.
func (v *live) Check(values map[string]string) string {
	was := v.Load()
	if maps.Equal(values, was.stored.GetValues()) {
		return ""
	}
	from := was.sources
	from.stored = &controlpb.Settings{Values: values, Drill: from.stored.GetDrill()}
	c := overlay(*v.own, from)

	for _, name := range slices.Sorted(maps.Keys(c.problems)) {
		if key := keyOfSetting(name); was.problems[name] == "" || was.stored.GetValues()[key] != values[key] {
			return c.problems[name]
		}
	}
	for _, need := range c.lacks {
		if !slices.Contains(was.lacks, need) {
			return fmt.Sprintf("%v is missing; restart the node with that file first", need)
		}
	}
	for _, f := range c.faults {
		if !slices.ContainsFunc(was.faults, func(old *Fault) bool { return old.Error() == f.Error() }) {
			return f.Error()
		}
	}

	// Witnesses send no values, every few seconds, and must not make the loop read files.
	if len(values) > 0 {
		if err := c.tryFiles(); err != nil && was.tryFiles() == nil {
			return err.Error()
		}
	}
	if len(values) > 0 && c.Backup.To != was.Backup.To { // only then, because the loop would wait for a mount that hangs
		if err := c.tryBackupPlace(); err != nil {
			return err.Error()
		}
	}
	return ""
}

func (c *liveConfig) tryBackupPlace() error {
	if c.inUse().Backup.To == "" {
		return nil
	}
	plan, err := c.withoutPipes().backupPlan()
	if err != nil {
		return nil //nolint:nilerr // tryFiles has judged that
	}
	return c.checkBackupPlace(plan)
}

// tryFiles reads the files of the features that are on. It calls no other service.
func (c *liveConfig) tryFiles() error {
	used := c.withoutPipes().inUse()
	var errs []error
	if used.Media.S3.URL != "" && !c.lacks.Stops("media-store") {
		bucket, err := used.Media.S3.bucket()
		if errs = append(errs, err); err == nil {
			bucket.Close()
		}
	}
	if used.Backup.To != "" && !c.lacks.Stops("backup-to") {
		_, err := c.withoutPipes().backupPlan()
		errs = append(errs, err)
	}
	_, err := used.Push.senders()
	return errors.Join(append(errs, err, used.checkServiceFiles())...)
}
