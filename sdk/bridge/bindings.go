package bridge

import (
	"context"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/rookery-im/rookery/client"
	"github.com/rookery-im/rookery/internal/invariant"
	"github.com/rookery-im/rookery/sdk/schema"
)

// bindings pair the schema with Go's types and methods. They do not change.
type bindings struct {
	config, request, event, failure *codec
	methods                         map[string]*method
}

// method is the Go method of a call: the session's for most internal calls, and otherwise the api's.
type method struct {
	schema.Call
	function     reflect.Value
	ofSession    bool
	takesContext bool
	parameters   reflect.Type // a struct of those after the context
	args, result *codec
}

func bind() *bindings {
	s, err := schema.Load()
	invariant.Check(err == nil, "%v", err)
	c := compiler{s}
	configType, _ := s.Types.Get("Config")
	b := &bindings{
		config:  c.record("{", slices.Concat(configType.Fields, sdkField), reflect.TypeFor[config]()),
		request: c.record("{", requestFields, reflect.TypeFor[request]()),
		event:   c.named("Event", reflect.TypeFor[client.Event]()),
		failure: c.named("Failure", reflect.TypeFor[error]()),
		methods: map[string]*method{},
	}
	for _, call := range s.Calls {
		m, ofSession := reflect.TypeFor[*session]().MethodByName(goMethod(call.Name))
		if !ofSession {
			var ok bool
			m, ok = reflect.TypeFor[api]().MethodByName(goMethod(call.Name))
			invariant.Check(ok, "api has no method for %s", call.Name)
		}
		b.methods[call.Name] = c.method(call.Value, m.Func)
		b.methods[call.Name].ofSession = ofSession
	}
	return b
}

func goMethod(call string) string {
	if call == "vapidKey" {
		return "VAPIDKey"
	}
	return strings.ToUpper(call[:1]) + call[1:]
}

// method matches arguments to parameters by position. If there are more arguments, the last
// parameter is a struct, which takes the rest by name.
func (c compiler) method(call schema.Call, function reflect.Value) *method {
	m, t := &method{Call: call, function: function}, function.Type()
	var fields []reflect.StructField
	for i := 1; i < t.NumIn(); i++ {
		if t.In(i) == reflect.TypeFor[context.Context]() {
			m.takesContext = true
		} else {
			fields = append(fields, reflect.StructField{Name: "P" + strconv.Itoa(i), Type: t.In(i)})
		}
	}
	invariant.Check(len(call.Args) >= len(fields), "the schema lacks arguments of %v", t)
	paths, last := make([][]int, len(call.Args)), len(fields)-1
	for i, arg := range call.Args {
		if paths[i] = []int{i}; i >= last && len(call.Args) > len(fields) {
			paths[i] = append([]int{last}, goField(fields[last].Type, arg.Name)...)
		}
	}
	m.parameters = reflect.StructOf(fields)
	m.args = c.object("{", call.Args, m.parameters, paths)
	if call.Returns != nil {
		m.result = c.field(*call.Returns, t.Out(0))
	}
	return m
}

// invoke calls the method, and returns the JSON of its result or nil.
func (m *method) invoke(ctx context.Context, receiver any, parameters reflect.Value) ([]byte, error) {
	in := []reflect.Value{reflect.ValueOf(receiver)}
	if m.takesContext {
		in = append(in, reflect.ValueOf(&ctx).Elem())
	}
	for i := range parameters.NumField() {
		in = append(in, parameters.Field(i))
	}
	call := m.function.Call
	if m.function.Type().IsVariadic() {
		call = m.function.CallSlice
	}
	out := call(in)
	if len(out) > 0 {
		if err, failed := out[len(out)-1].Interface().(error); failed {
			return nil, err
		}
	}
	if m.result == nil || m.Returns.Nullable && out[0].IsZero() {
		return nil, nil
	}
	return m.result.encode(make([]byte, 0, 256), out[0]), nil
}

// answer ends an object with a result or an error.
func (b *bindings) answer(start, result []byte, err error) []byte {
	if err != nil {
		return append(b.failure.encode(append(start, `"error":`...), reflect.ValueOf(err)), '}')
	}
	if result == nil {
		result = []byte("null")
	}
	return append(append(append(start, `"result":`...), result...), '}')
}
