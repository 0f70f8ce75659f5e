package settings

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"github.com/rookery-im/rookery/cluster/control/service"
	"github.com/rookery-im/rookery/transport/session"
)

// Setting is one row of the table.
type Setting struct {
	// Name is the flag and the YAML key, in lower case with hyphens.
	Name string
	// Scope says whose the setting is.
	Scope Scope
	// Doc describes the setting for an operator, without the final period. Its
	// first sentence must make sense alone.
	Doc string

	// kind locates the field, and reads and prints it. The cluster stores the field's JSON, so its type must not change.
	kind       kind
	byDefault  any    // nil keeps the zero value, or the default of package conns or session
	formerName string // still accepted, and the key under which the cluster stores the setting
	notInFile  bool   // only a flag or a variable can set it

	// A Go program sets the field itself, and may go beyond the kind's bounds. These rules hold for it too.
	zero     zeroValue
	isStrict bool               // the kind's bounds hold
	check    func(string) error // judges a value that is not empty

	// A setting of the service has these rules. A new one needs a feature level, because older nodes refuse it.
	usedBy          service.Roles
	safer           service.Safety     // which value a new node takes if the members differ
	deletes         bool               // it is a limit beyond which data is deleted
	failsSafely     bool               // a node obeys the cluster's value even if it lacks what that needs
	isOffInDrill    bool               // it makes the node call another service
	isComparedApart bool               // the status compares it in a way of its own
	isLive          bool               // the cluster can set it, although it is the machine's
	checkShared     func(string) error // refuses a value that would mean something else on another node

	// A feature is a setting whose details have no use while it is off.
	feature           string
	isOn              func(*Config) bool // of a feature; by default, any value turns it on
	inherited         inheritedHow       // of a detail
	isCheckedWhileOff bool               // of a detail

	// A file of the service has these.
	content func(setting, path string) error // parses the file
	needed  []service.Use

	try          func(context.Context, trial) error // calls the service that a changed value names
	triesFeature bool                               // a changed value calls the feature's try
}

// zeroValue says what a zero field means. By default, the part that uses the field decides.
type zeroValue int

const (
	isRefused zeroValue = iota + 1
	isDefault
	isOff // so a node states it
)

// inheritedHow says how a new node gets a detail. By default, it takes all of them from one member.
type inheritedHow int

const (
	first inheritedHow = iota + 1 // this detail decides which member that is
	alone
)

// The values of usedBy.
const (
	dataNodes = service.Data
	gateways  = service.Gateway
	allNodes  = dataNodes | gateways
)

type when = service.Condition

// by says that nodes of these roles need a file while a setting is on, and the conditions hold.
func by(roles service.Roles, setting string, conditions ...when) []service.Use {
	return []service.Use{{Need: service.Need{For: setting}, By: roles, If: conditions}}
}

// Live reports whether the cluster can change the setting while its nodes run.
func (s Setting) Live() bool { return s.isLive || s.Scope == Service && s.usedBy != 0 }

// differsIfStated reports whether configuring s with a value equal to its default differs from leaving s unset. That is
// so in three cases. An unset service setting is inherited from the cluster. An unset accept-rate adapts to the load.
// An unset cache or buffer size adapts to the node's memory.
func (s Setting) differsIfStated() bool {
	return s.Scope != Machine || s.Name == "accept-rate" || s.fitsMemory()
}

func (s *Setting) value(c *Config) reflect.Value { return reflect.ValueOf(s.kind.field(c)).Elem() }

// reset gives the field its default.
func (s *Setting) reset(c *Config) {
	switch field := s.value(c); {
	case s.byDefault == nil:
		field.SetZero()
	case field.Kind() == reflect.Slice:
		field.Set(reflect.AppendSlice(reflect.Zero(field.Type()), reflect.ValueOf(s.byDefault)))
	default:
		field.Set(reflect.ValueOf(s.byDefault).Convert(field.Type()))
	}
}

// validate judges the field by itself.
func (s *Setting) validate(c *Config) error {
	field := s.value(c)
	rate, isRate := field.Interface().(session.Rate)
	switch isZero := field.IsZero(); {
	case isZero && s.zero != isRefused:
		return nil
	case isZero, isRate && (rate.PerSecond <= 0 || rate.Burst <= 0):
		return fmt.Errorf("%s is not above 0", lines(*s, c))
	case field.CanInt() && field.Int() < 0 && !s.kind.quoted: // the level debug is negative
		return fmt.Errorf("%v is negative", field)
	case s.isStrict:
		return s.checkBounds(c)
	case s.check != nil:
		return s.check(field.String())
	}
	return nil
}

// checkBounds accepts a value that reads back as it is.
func (s *Setting) checkBounds(c *Config) error {
	var again Config
	err := s.kind.read(&again, s.kind.show(c))
	if err == nil && lines(*s, &again) != lines(*s, c) {
		return fmt.Errorf("write %s as %s", show(lines(*s, c)), show(lines(*s, &again)))
	}
	return err
}

// isFeatureOn is for a setting that has details.
func (s *Setting) isFeatureOn(c *Config) bool {
	if s.isOn != nil {
		return s.isOn(c)
	}
	return !s.value(c).IsZero()
}

// isInUse is false for a feature that the node's roles do not use, and for the details of one that is off.
func (s *Setting) isInUse(c *Config) bool {
	if s.feature == "" {
		hasDetails := slices.ContainsFunc(rows(), func(other *Setting) bool { return other.feature == s.Name })
		return !hasDetails || s.usedBy&c.Place.serviceRoles() != 0
	}
	feature := row(s.feature)
	return feature.isInUse(c) && (s.isCheckedWhileOff || feature.isFeatureOn(c))
}

// root returns the outermost feature of a detail, or else the setting itself.
func (s *Setting) root() *Setting {
	if s.feature == "" {
		return s
	}
	return row(s.feature).root()
}
