package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/sdk/schema"
)

// dartNames has the types that Dart names differently.
var dartNames = map[string]string{
	"string": "String", "float": "double", "bytes": "Uint8List", "time": "DateTime", "duration": "Duration", "json": "Map<String, Object?>",
	"Config": "RookeryConfig", "Event": "RookeryEvent", "Failure": "RookeryException",
}

// dartShown lists the fields that toString shows. Any other may be a secret or a user's text.
var dartShown = []string{"id", "user", "device", "sender", "to", "conversation", "group", "order", "state", "kind", "change", "error"}

type dartFile struct{ strings.Builder }

func (d *dartFile) line(format string, args ...any) { fmt.Fprintf(d, format+"\n", args...) }

func newDartFile(imports ...string) *dartFile {
	d := &dartFile{}
	d.line("// %s\n// dart format off\n", banner)
	for _, name := range imports {
		d.line("import '%s';", name)
	}
	return d
}

func dart(s *schema.Schema) map[string]string {
	return map[string]string{"sdk/dart/lib/src/types.g.dart": dartTypes(s), "sdk/dart/lib/src/calls.g.dart": dartCalls(s)}
}

func dartTypes(s *schema.Schema) string {
	d := newDartFile("dart:convert", "dart:typed_data", "json.dart")
	d.enum("ErrorCode", "The cause of a [RookeryException].", s.Errors)
	for _, e := range s.Enums {
		var values schema.Map[string]
		for _, name := range e.Value.Values {
			values = append(values, schema.Entry[string]{Name: name})
		}
		d.enum(e.Name, e.Value.Doc, values)
	}
	for _, t := range s.Types {
		parent := "Value"
		t.Value.Fields = slices.Clone(t.Value.Fields)
		switch t.Name {
		case "Failure":
			parent += " implements Exception"
			t.Value.Fields[dartIndex(t.Value.Fields, "code")].Value.Type = "ErrorCode"
		case "Config": // these are callbacks of RookeryClient.open
			t.Value.Fields = slices.DeleteFunc(t.Value.Fields, func(f schema.Entry[schema.Field]) bool {
				return isCallback(f.Name)
			})
		}
		d.record(dartName(t.Name), parent, "", t.Value)
	}
	for _, u := range s.Unions {
		d.union(u.Name, u.Value)
	}
	return d.String()
}

func (d *dartFile) enum(name, doc string, values schema.Map[string]) {
	d.line("\n/// %s\nenum %s {", doc, name)
	for _, v := range values {
		if v.Value != "" {
			d.line("  /// %s", v.Value)
		}
		d.line("  %s%s('%s'),", v.Name[:1], pascal(v.Name)[1:], v.Name)
	}
	d.line(`  /// A value that is newer than this package.
  unknown('unknown');

  const %[1]s(this._json);
  factory %[1]s.fromJson(Object? json) => values.firstWhere((v) => v._json == json, orElse: () => unknown);

  final String _json;

  /// Returns the value as the library spells it.
  String toJson() => _json;
}`, name)
}

func (d *dartFile) union(name string, u schema.Union) {
	d.line("\n/// %s\nsealed class %s extends Value {\n  const %[2]s();\n", u.Doc, dartName(name))
	d.line("  factory %s.fromJson(Object? json) => switch (asObject(json)['type']) {", dartName(name))
	for _, v := range u.Variants {
		d.line("    '%s' => %s.fromJson(json),", schema.Tag(name, v.Name), v.Name)
	}
	d.line(`    _ => Unknown%[1]s(asObject(json)),
  };
}

/// A [%[2]s] that is newer than this package.
final class Unknown%[1]s extends %[2]s {
  const Unknown%[1]s(this._json);

  final Map<String, Object?> _json;

  @override
  Map<String, Object?> toJson() => _json;
}`, name, dartName(name))
	for _, v := range u.Variants {
		d.record(v.Name, dartName(name), schema.Tag(name, v.Name), v.Value)
	}
}

func (d *dartFile) record(name, parent, tag string, r schema.Record) {
	// More than two positional fields would be easy to mix up.
	few := len(slices.DeleteFunc(slices.Clone(r.Fields), func(f schema.Entry[schema.Field]) bool { return !f.Value.Required() })) <= 2
	var positional, named, shown []string
	var reads, fields, writes dartFile
	if tag != "" {
		writes.line("    'type': '%s',", tag)
	}
	for _, f := range r.Fields {
		label := f.Name + ": "
		switch {
		case !f.Value.Required():
			named = append(named, "this."+f.Name+dartDefault(" = ", f.Value))
		case few:
			positional, label = append(positional, "this."+f.Name), ""
		default:
			named = append(named, "required this."+f.Name)
		}
		reads.line("    %s%s,", label, dartRead(f.Value, "asObject(json)['"+f.Name+"']"))
		if f.Value.Doc != "" {
			fields.line("  /// %s", f.Value.Doc)
		}
		fields.line("  final %s %s;", dartType(f.Value), f.Name)
		writes.line("    %s,", dartEntry(f.Name, f.Value))
		if slices.Contains(dartShown, f.Name) || name == "RookeryException" && slices.Contains([]string{"code", "reason", "message"}, f.Name) {
			shown = append(shown, f.Name+": $"+f.Name)
		}
	}
	d.line("\n/// %s\nfinal class %s extends %s {\n  const %[2]s(%[4]s);\n", r.Doc, name, parent, dartParameters(positional, named))
	d.line("  factory %s.fromJson(Object? json) => %[1]s(\n%s  );\n\n%s", name, &reads, &fields)
	d.line("  @override\n  Map<String, Object?> toJson() => {\n%s  };\n", &writes)
	d.line("  @override\n  String toString() => '%s(%s)';\n}", name, strings.Join(shown, ", "))
}

func dartCalls(s *schema.Schema) string {
	d := newDartFile("dart:typed_data", "cancellation.dart", "json.dart", "session.dart", "types.g.dart")
	d.line(`
/// The calls of a client. Each fails with a [RookeryException], also at its timeout or cancellation.
abstract class RookeryCalls {
  RookeryCalls(this._session);

  final Session _session;`)
	for _, c := range s.Calls {
		if !c.Value.Internal {
			d.method(c.Name, c.Name, c.Value)
		}
		if c.Name == "send" || c.Name == "queue" {
			c.Value.Doc = "Calls [" + c.Name + "] with a text."
			c.Value.Args = slices.Clone(c.Value.Args)
			c.Value.Args[dartIndex(c.Value.Args, "content")].Value.Type = "string"
			d.method(c.Name+"Text", c.Name, c.Value)
		}
	}
	d.line("}")
	return d.String()
}

func (d *dartFile) method(name, call string, c schema.Call) {
	d.line("\n  /// %s", c.Doc)
	var positional, named, entries []string
	for _, a := range c.Args {
		if a.Value.Doc != "" {
			d.line("  /// * [%s]: %s", a.Name, a.Value.Doc)
		}
		if parameter := dartType(a.Value) + " " + a.Name; a.Value.Required() {
			positional = append(positional, parameter)
		} else {
			named = append(named, parameter+dartDefault(" = ", a.Value))
		}
		if a.Value.Type == "time" || a.Value.Type == "duration" {
			entries = append(entries, dartEntry(a.Name, a.Value))
		} else { // the value may be large, so the worker isolate encodes it
			entries = append(entries, "'"+a.Name+"': "+a.Name)
		}
	}
	named = append(named, "Duration? timeout", "Cancellation? cancellation")
	result, read, options := "void", "ignore", "timeout: timeout, cancellation: cancellation"
	if c.Progress {
		named, options = append(named, "TransferProgress? onProgress"), options+", onProgress: onProgress"
	}
	if c.Returns != nil {
		result, read = dartType(*c.Returns), "(json) => "+dartRead(*c.Returns, "json")
	}
	d.line("  Future<%s> %s(%s) =>", result, name, dartParameters(positional, named))
	d.line("      _session.call('%s', {%s}, %s, %s);", call, strings.Join(entries, ", "), read, options)
}

func dartIndex(fields schema.Map[schema.Field], name string) int {
	return slices.IndexFunc(fields, func(f schema.Entry[schema.Field]) bool { return f.Name == name })
}

func dartParameters(positional, named []string) string {
	if len(named) > 0 {
		positional = append(positional, "{"+strings.Join(named, ", ")+"}")
	}
	return strings.Join(positional, ", ")
}

func dartName(name string) string { return cmp.Or(dartNames[name], name) }

// dartDefault returns the operator and a field's default. Bytes have no constant, and are nullable instead.
func dartDefault(operator string, f schema.Field) string {
	value := map[string]string{"string": "''", "bool": "false", "int": "0"}[f.Type]
	if f.List {
		value = "const []"
	}
	if !f.Defaulted || value == "" {
		return ""
	}
	return operator + value
}

func dartNullable(f schema.Field) bool { return !f.Required() && dartDefault("", f) == "" }

func dartType(f schema.Field) string {
	name := dartName(f.Type)
	if f.List {
		name = "List<" + name + ">"
	}
	if dartNullable(f) {
		name += "?"
	}
	return name
}

// dartRead returns the expression that decodes a field, with the functions of json.dart.
func dartRead(f schema.Field, json string) string {
	read := dartName(f.Type) + ".fromJson"
	if f.Type != pascal(f.Type) {
		read = "as" + pascal(f.Type)
	}
	if f.List {
		read = "listOf(" + read + ")"
	}
	if f.Required() {
		return read + "(" + json + ")"
	}
	return "optional(" + json + ", " + read + ")" + dartDefault(" ?? ", f)
}

// dartEntry returns the map entry that encodes a field.
func dartEntry(name string, f schema.Field) string {
	write := map[string]string{"bytes": "base64Encode(%s)", "time": "%s.millisecondsSinceEpoch", "duration": "%s.inMilliseconds"}[f.Type]
	if f.Type == pascal(f.Type) {
		write = "%s.toJson()"
	}
	if f.List && write != "" {
		write = "[for (final item in %s) " + fmt.Sprintf(write, "item") + "]"
	}
	entry := "'" + name + "': " + fmt.Sprintf(cmp.Or(write, "%s"), name)
	if dartNullable(f) {
		return "if (" + name + " case final " + name + "?) " + entry
	}
	return entry
}
