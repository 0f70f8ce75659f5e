package settings

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/rookery-im/rookery/cluster/agent"
	"github.com/rookery-im/rookery/cluster/control"
	"github.com/rookery-im/rookery/cluster/control/service"
	"github.com/rookery-im/rookery/cluster/retention"
	controlpb "github.com/rookery-im/rookery/proto/rookery/control/v1"
	"github.com/rookery-im/rookery/transport/admin"
)

// SettingTable knows the names and texts of settings; Effective is one. The values of
// the cluster that its methods take and return are the JSON of their fields.
type SettingTable interface {
	// Name returns today's name of a setting, or suggests a spelling.
	Name(typed string) (string, error)
	// Encode turns the text of a flag into a value of the cluster.
	Encode(name, text string) (string, error)
	// List describes every setting, and SharedWith gives those that `ctl status` compares.
	List(cluster map[string]string) []admin.Setting
	SharedWith(cluster map[string]string) map[string]string
}

var errNoTable = errors.New("this node runs in a program that has not set Config.Settings (see settings.Of); ask another node")

// Admin lets the operator list and change the cluster's settings.
type Admin struct {
	Live       *Live
	History    *retention.History
	Cluster    *agent.Client
	Number     func() uint16     // of this node
	WithStatus func(error) error // gives a refusal of the cluster its HTTP status
}

// Handle adds the admin routes for settings.
func (h Admin) Handle(a *admin.API) {
	route := func(pattern string, next admin.Handler) {
		a.Handle(pattern, http.StatusOK, func(r *http.Request) (any, error) {
			if h.Live.own.Settings == nil {
				return nil, admin.WithStatus(http.StatusNotImplemented, errNoTable)
			}
			h.Live.Hold(r.Context())
			return next(r)
		})
	}
	route("GET /v1/settings", func(*http.Request) (any, error) { return h.List() })
	route("PUT /v1/settings/{name}", h.change)
	route("DELETE /v1/settings/{name}", h.change)
}

// List returns the node's settings, without secrets. List uses only the fields h.Live and h.Cluster.
func (h Admin) List() (admin.SettingList, error) {
	if h.Live.own.Settings == nil {
		return admin.SettingList{}, errNoTable
	}
	return admin.SettingList{Settings: h.list()}, nil
}

func (h Admin) list() []admin.Setting {
	c := h.Live.Load()
	values := c.FromCluster()
	if v := h.Cluster.View(); v != nil && v.Shards != c.Shards {
		values["shards"] = strconv.FormatUint(uint64(v.Shards), 10)
	}

	all := c.Settings.List(values)
	for i := range all {
		all[i].Origin, all[i].Problem = c.origin(all[i].Name), c.problems[all[i].Name]
		if c.Lacks.Has(all[i].Name) {
			all[i].Problem = "the service needs this file, and the node was started without it"
		}
	}
	return all
}

func (h Admin) change(r *http.Request) (any, error) {
	name, value, err := h.readChange(r)
	if err != nil {
		return nil, err
	}
	if h.Cluster.View() == nil {
		return nil, agent.ErrJoining
	}

	if name == "webhook-url" && value != "" {
		if err := h.checkWebhookFilters(); err != nil {
			return nil, admin.WithStatus(http.StatusConflict, err)
		}
	}

	confirmed := r.URL.Query().Get("yes") == "true"
	var failed []string
	if err := h.Live.trySetting(r.Context(), name, value); err != nil { // the service may come later, or only the other nodes may reach it
		failed = []string{strings.NewReplacer(";", ",", "\n", ". ").Replace(err.Error())}
	}

	var pending []uint16
	var ended []string
	switch {
	case name == retention.HistorySetting && value != "":
		pending, err = h.History.Set(r.Context(), value, confirmed)
	case name == retention.QuotaSetting && value != "":
		pending, err = h.History.SetQuota(r.Context(), value, confirmed)
	case value != "":
		pending, err = h.Cluster.ChangeSettings(r.Context(), func(next *controlpb.Settings) error {
			was := proto.CloneOf(next)
			next.Values[keyOfSetting(name)] = value
			return needsConfirmation(slices.Concat(failed, h.loweredLimits(name, was, next)), confirmed)
		})
	default:
		pending, err = h.Cluster.ChangeSettings(r.Context(), func(next *controlpb.Settings) (err error) {
			ended, err = h.unset(next, keyOfSetting(name), failed, confirmed)
			return err
		})
	}
	if errors.Is(err, retention.ErrUnconfirmed) {
		return nil, admin.WithStatus(http.StatusPreconditionRequired, err)
	}
	if errors.Is(err, control.ErrSettings) || errors.Is(err, control.ErrSettingsChanged) {
		return nil, admin.WithStatus(http.StatusConflict, err)
	}
	change := admin.SettingChange{Setting: admin.Setting{Name: name}, Pending: append([]uint16{}, pending...)}
	for _, s := range h.list() {
		if s.Name == name {
			change.Setting = s
		}
	}
	for _, w := range h.Live.Load().warnings {
		if w.setting == name {
			change.Warnings = append(change.Warnings, fmt.Sprintf("node %d: %s. %s", h.Number(), w.Cause, w.Next))
		}
	}
	change.Warnings = slices.Concat(change.Warnings, ended, failed)
	return change, h.WithStatus(err)
}

// checkWebhookFilters fails while the nodes' filters differ. A receiver that is meant for one node's filter
// would get private messages from the others.
func (h Admin) checkWebhookFilters() error {
	for _, filter := range []string{"webhook-users", "webhook-events"} {
		if h.Cluster.View().Differs(filter, h.Live.Load().Stored) {
			return fmt.Errorf("the nodes have different values for %[1]s, so the URL could receive events that are not meant for it; first run `rookery ctl setting set %[1]s VALUE`", filter)
		}
	}
	return nil
}

// readChange returns the setting that a request names, and its value, which is empty for a DELETE.
func (h Admin) readChange(r *http.Request) (name, value string, err error) {
	c, typed, unset := h.Live.Load(), r.PathValue("name"), r.Method == http.MethodDelete
	if unset && c.Stored.GetValues()[typed] != "" { // a newer version may have stored it
		return settingOfKey(typed), "", nil
	}
	if name, err = c.Settings.Name(typed); err != nil {
		return "", "", admin.WithStatus(http.StatusNotFound, err)
	}
	if _, inheritable := service.Settings[name]; c.liveField(name) == nil && (!unset || !inheritable) {
		return "", "", admin.WithStatus(http.StatusConflict, fmt.Errorf("%s needs a restart: change it in each node's flags, variables or file", typed))
	}
	if unset {
		return name, "", nil
	}
	text, err := admin.ReadSettingValue(r)
	if err != nil {
		return "", "", err
	}
	if value, err = c.Settings.Encode(name, text); err != nil {
		return "", "", admin.WithStatus(http.StatusBadRequest, fmt.Errorf("%s: %w", typed, err))
	}
	if c.Stored.GetDrill() && len(service.Drill(service.Values{name: value})) > 0 {
		return "", "", admin.WithStatus(http.StatusConflict, fmt.Errorf("%s: this cluster is a drill (restored with --drill), so it never calls external services", typed))
	}
	return name, value, nil
}
