package node

import (
	"context"
	"crypto/rand"
	"errors"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/rookery-im/rookery/cluster/backup"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/media"
	"github.com/rookery-im/rookery/internal/service"
	"github.com/rookery-im/rookery/outbound/webhooks"
	"github.com/rookery-im/rookery/persistence/datadir"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
	"github.com/rookery-im/rookery/transport/auth/exchange"
	"github.com/rookery-im/rookery/transport/auth/keyset"
	"github.com/rookery-im/rookery/transport/auth/webhook"
)

// This file tries other services before a reload and before `setting set`, each with the code that will call it.

// serviceWait is how long another service may take for a trial.
const serviceWait = 5 * time.Second

// trial calls a service as a configuration would. The configuration has only the settings in use.
type trial struct {
	setting string // that errors name
	call    func(context.Context, *liveConfig) error
}

var (
	webhookTrial      = urlTrial("webhook-url", webhooks.Try)
	beforeSendTrial   = urlTrial("before-send-url", webhooks.Try)
	registrationTrial = urlTrial("registration-webhook", webhook.Try)
	issuerKeysTrial   = urlTrial("issuer-keys", keyset.Try)
	loginTrial        = &trial{"issuer", tryLogin}
	bucketTrial       = &trial{"media-store", tryBucket}
	backupTrial       = &trial{"backup-to", tryBackups}
)

// trials returns every trial, and whether its settings differ between two configurations.
func trials(was, next *Config) map[*trial]bool {
	return map[*trial]bool{
		webhookTrial: was.Events.URL != next.Events.URL, beforeSendTrial: was.BeforeSend.URL != next.BeforeSend.URL,
		registrationTrial: was.Webhook.URL != next.Webhook.URL, issuerKeysTrial: was.Issuer.Keys != next.Issuer.Keys,
		loginTrial:  was.Issuer.Name != next.Issuer.Name || was.Web.ClientID != next.Web.ClientID,
		bucketTrial: was.Media.S3 != next.Media.S3,
		backupTrial: absoluteLocation(was.Backup.To) != absoluteLocation(next.Backup.To) || was.Backup.S3 != next.Backup.S3,
	}
}

// tryChanges calls the services whose settings differ from those of was. It also makes the trials in again,
// but there only a refusal is a fault: a start does not need a service that is down.
func (c liveConfig) tryChanges(ctx context.Context, was Config, again map[*trial]bool) (err error) {
	ctx, cancel := context.WithTimeout(ctx, serviceWait)
	defer cancel()
	c.Config, was = c.inUse(), was.inUse()

	all := trials(&was, &c.Config)
	failures := make(chan error, len(all))
	var calls sync.WaitGroup
	for t, hasChanged := range all {
		if hasChanged {
			calls.Go(func() { failures <- settingError(t.setting, t.call(ctx, &c)) })
		} else if again[t] {
			calls.Go(func() { failures <- settingError(t.setting, ifRefused(t.call(ctx, &c))) })
		}
	}
	calls.Wait()
	close(failures)

	for failure := range failures {
		err = errors.Join(err, failure)
	}
	return err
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
	return next.tryChanges(context.Background(), was.Config, map[*trial]bool{bucketTrial: true, backupTrial: !mayHang})
}

// trySetting tries the service that a value for the whole cluster leads to. The node does so for every role, because
// the other members must answer Check at once. A value to which Check objects is not tried.
func (v *live) trySetting(ctx context.Context, name, value string) error {
	now := v.Load()
	values := service.Inheritance{keyOfSetting(name): {Value: value}}.Over(now.stored.GetValues())
	if v.Check(values) != "" {
		return nil
	}

	own, from := *v.own, now.sources
	own.Place.Roles = []string{control.RoleData, control.RoleGateway}
	was := overlay(own, from)
	from.stored = &controlpb.Settings{Values: values, Drill: from.stored.GetDrill()}
	next := overlay(own, from)
	if err := SetLiveField(next.LiveField(name), value); err != nil { // a gateway drops a URL for which it could not sign
		return err
	}
	return next.tryChanges(ctx, was.Config, nil)
}

func urlTrial(setting string, try func(context.Context, string) error) *trial {
	return &trial{setting, func(ctx context.Context, c *liveConfig) error {
		if url := *c.ServiceField(setting).(*string); keyset.IsURL(url) {
			return try(ctx, url)
		}
		return nil
	}}
}

// tryLogin needs a setting of the web app's login. Without one, the issuer may be a backend that only signs tokens.
func tryLogin(ctx context.Context, c *liveConfig) error {
	hasLogin := c.Web.ClientID+c.Web.LoginParameters != "" || !service.IsZero(c.inForce["issuer-client-secret-file"])
	client, err := exchange.New(exchange.Config{Issuer: c.Issuer.Name})
	if isURL := err == nil; isURL && hasLogin && c.servesWebApp() {
		return client.Try(ctx)
	}
	return nil
}

func tryBucket(ctx context.Context, c *liveConfig) error {
	if c.Media.S3.URL == "" || c.lacks.Stops("media-store") || c.hasPipe() {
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

func tryBackups(ctx context.Context, c *liveConfig) error {
	if c.Backup.To == "" || c.lacks.Stops("backup-to") || c.hasPipe() {
		return nil
	}
	plan, err := c.backupPlan()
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
	_ = plan.Folder.Remove(ctx, name) // a key that may not delete still makes backups
	return nil
}

func trialFile() string { return "rookery-check-" + rand.Text() }
