package settings

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/rookery-im/rookery/cluster/backup"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/control/service"
	"github.com/rookery-im/rookery/cluster/media"
	"github.com/rookery-im/rookery/persistence/datadir"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
	"github.com/rookery-im/rookery/transport/auth/exchange"
	"github.com/rookery-im/rookery/transport/auth/keyset"
)

// This file tries other services before a reload and before `setting set`, each with the code that will call it.

// serviceWait is how long another service may take for a trial.
const serviceWait = 5 * time.Second

// trial is what the try of a row gets.
type trial struct {
	*InForce        // has only the settings in use
	value    string // of the row
	hasPipe  bool   // so that the trial must read no file
}

// tryChanges calls the services whose settings differ between was and c. It also calls the
// unchanged services of the features in again. For an unchanged service only a refusal is a
// fault, because a node can start while the service is down.
func (c InForce) tryChanges(ctx context.Context, was Config, again map[string]bool) error {
	ctx, cancel := context.WithTimeout(ctx, serviceWait)
	defer cancel()
	c.Config, was = c.inUse(), was.inUse()

	changed := map[string]bool{}
	for _, s := range rows() {
		tried := s
		if s.triesFeature {
			tried = s.root()
		}
		if tried.try != nil && was.serviceValue(s.Name) != c.serviceValue(s.Name) {
			changed[tried.Name] = true
		}
	}

	failures := make([]error, len(rows()))
	var calls sync.WaitGroup
	for i, s := range rows() {
		try := func() error { return s.try(ctx, trial{&c, s.value(&c.Config).String(), c.hasPipe()}) }
		if changed[s.Name] {
			calls.Go(func() { failures[i] = Blame(s.Name, try()) })
		} else if again[s.Name] {
			calls.Go(func() { failures[i] = Blame(s.Name, IfRefused(try())) })
		}
	}
	calls.Wait()
	return errors.Join(failures...)
}

// tryServices always asks the buckets, because the files with their keys may have changed.
func (s startCheck) tryServices() error {
	was, next := s.inForce, s.inForce
	if s.running != nil {
		was = s.running.Load()
	}

	// The running node may be stuck on the mount of its backups, and a process that looks it up too could not even exit.
	_, isInUse := datadir.Announcement(s.own.Data)
	isSamePlace := absoluteLocation(was.Backup.To) == absoluteLocation(next.Backup.To)
	mayHang := (isInUse || s.running != nil) && isSamePlace && !strings.HasPrefix(next.Backup.To, "s3://")
	if !mayHang {
		if err := next.tryBackupPlace(); err != nil {
			return err
		}
	}
	return next.tryChanges(context.Background(), was.Config, map[string]bool{"media-store": true, "backup-to": !mayHang})
}

// trySetting tries the service that a value for the whole cluster leads to. The node does so for every role, because
// the other members must answer Check at once. A value to which Check objects is not tried. An empty value is an unset.
func (v *Live) trySetting(ctx context.Context, name, value string) error {
	now := v.Load()
	values := service.Inheritance{keyOfSetting(name): {Value: value}}.Over(now.Stored.GetValues())
	if value == "" {
		delete(values, keyOfSetting(name))
	}
	if v.Check(values) != "" {
		return nil
	}

	own, from := *v.own, now.sources
	own.Place.Roles = []string{control.RoleData, control.RoleGateway}
	was := overlay(own, from)
	from.Stored = &controlpb.Settings{Values: values, Drill: from.Stored.GetDrill()}
	next := overlay(own, from)
	if err := setField(next.liveField(name), value); err != nil && value != "" { // a gateway drops a URL for which it could not sign
		return err
	}
	return next.tryChanges(ctx, was.Config, nil)
}

// byURL returns the try of a row that holds a URL.
func byURL(try func(context.Context, string) error) func(context.Context, trial) error {
	return func(ctx context.Context, t trial) error {
		if keyset.IsURL(t.value) {
			return try(ctx, t.value)
		}
		return nil
	}
}

// tryLogin needs a setting of the web app's login. Without one, the issuer may be a backend that only signs tokens.
func tryLogin(ctx context.Context, c trial) error {
	hasLogin := c.Web.ClientID+c.Web.LoginParameters != "" || !service.IsZero(c.Values["issuer-client-secret-file"])
	client, err := exchange.New(exchange.Config{Issuer: c.Issuer.Name})
	if isURL := err == nil; isURL && hasLogin && c.ServesWebApp() {
		return client.Try(ctx)
	}
	return nil
}

func tryBucket(ctx context.Context, c trial) error {
	if c.Media.S3.URL == "" || c.Lacks.Stops("media-store") || c.hasPipe {
		return nil
	}
	bucket, err := c.Media.S3.bucket()
	if err != nil {
		return err
	}
	defer bucket.Close()
	if err := bucket.Check(ctx); err != nil {
		return err
	}

	folder, name := media.Objects{Bucket: bucket}, trialFile()
	if err := folder.Put(ctx, name, []byte(name)); err != nil {
		return err
	}
	return folder.Remove(ctx, name)
}

func tryBackups(ctx context.Context, c trial) error {
	if c.Backup.To == "" || c.Lacks.Stops("backup-to") || c.hasPipe {
		return nil
	}
	plan, err := c.BackupPlan()
	if err != nil {
		return err
	}
	if _, err := plan.Folder.List(ctx, 1); err != nil {
		return err
	}
	if _, isDir := plan.Folder.(backup.Directory); isDir {
		if _, err := os.Stat(plan.To); err != nil {
			return nil //nolint:nilerr // Put would create the directory, whose disk may come later
		}
	}

	name := trialFile()
	if err := plan.Folder.Put(ctx, name, []byte(name)); err != nil {
		return err
	}
	if err := plan.Folder.Remove(ctx, name); err != nil { // backups are still made, so IfRefused passes an unchanged place
		return errors.New("old backups could not be deleted: " + err.Error())
	}
	return nil
}

func trialFile() string { return "rookery-check-" + rand.Text() }

// IfRefused returns the error of a destination that refuses the settings, and nil for one that is down or full.
func IfRefused(err error) error {
	if errors.Is(err, media.ErrRefused) || errors.Is(err, os.ErrPermission) || errors.Is(err, syscall.ENOTDIR) {
		return err
	}
	return nil
}
