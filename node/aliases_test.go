package node_test

import (
	"reflect"
	"strings"
	"testing"

	"github.com/rookery-im/rookery/node"
)

// A program that embeds a node imports only this package. So each type that Config or Node shows needs a name here.
func TestForeignTypesHaveAliases(t *testing.T) {
	aliases := map[reflect.Type]bool{
		reflect.TypeFor[node.Rate]():             true,
		reflect.TypeFor[node.SessionConfig]():    true,
		reflect.TypeFor[node.SessionLimits]():    true,
		reflect.TypeFor[node.ConnsConfig]():      true,
		reflect.TypeFor[node.PollConfig]():       true,
		reflect.TypeFor[node.RulesConfig]():      true,
		reflect.TypeFor[node.BeforeSendConfig](): true,
		reflect.TypeFor[node.Hasher]():           true,
		reflect.TypeFor[node.HashJob]():          true,
		reflect.TypeFor[node.HashResult]():       true,
		reflect.TypeFor[node.Identity]():         true,
		reflect.TypeFor[node.Setting]():          true,
		reflect.TypeFor[node.Config]():           true,
		reflect.TypeFor[node.ACMEConfig]():       true,
		reflect.TypeFor[node.AdminLock]():        true,
		reflect.TypeFor[node.BackupConfig]():     true,
		reflect.TypeFor[node.BootstrapConfig]():  true,
		reflect.TypeFor[node.ClusterConfig]():    true,
		reflect.TypeFor[node.EventsConfig]():     true,
		reflect.TypeFor[node.Issuer]():           true,
		reflect.TypeFor[node.MediaConfig]():      true,
		reflect.TypeFor[node.PushConfig]():       true,
		reflect.TypeFor[node.S3Config]():         true,
		reflect.TypeFor[node.SettingTable]():     true,
		reflect.TypeFor[node.WebConfig]():        true,
		reflect.TypeFor[node.Webhook]():          true,
	}
	overwrittenByStart := reflect.TypeOf(node.ConnsConfig{}.Metrics).Elem()

	shown := typeSet{}
	shown.add(reflect.TypeOf(node.Start))
	for typ := range shown {
		isForeign := strings.HasPrefix(typ.PkgPath(), module) && typ.PkgPath() != module+"node"
		if isForeign && !aliases[typ] && typ != overwrittenByStart {
			t.Errorf("%v needs an alias in config.go, and a line in this test", typ)
		}
	}
	for typ := range aliases {
		if !shown[typ] {
			t.Errorf("%v has an alias, but neither Config nor Node shows it", typ)
		}
	}
}

const module = "github.com/rookery-im/rookery/"

type typeSet map[reflect.Type]bool

// add adds a type, and all that a program reaches from it through exported names of this module.
func (s typeSet) add(typ reflect.Type) {
	if s[typ] || typ.PkgPath() != "" && !strings.HasPrefix(typ.PkgPath(), module) {
		return
	}
	s[typ] = true

	withMethods := typ
	if typ.Kind() != reflect.Interface {
		withMethods = reflect.PointerTo(typ)
	}
	for method := range withMethods.Methods() {
		s.add(method.Type)
	}

	switch typ.Kind() {
	case reflect.Struct:
		for field := range typ.Fields() {
			if field.IsExported() {
				s.add(field.Type)
			}
		}
	case reflect.Func:
		for in := range typ.Ins() {
			s.add(in)
		}
		for out := range typ.Outs() {
			s.add(out)
		}
	case reflect.Map:
		s.add(typ.Key())
		s.add(typ.Elem())
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Chan:
		s.add(typ.Elem())
	default:
	}
}
