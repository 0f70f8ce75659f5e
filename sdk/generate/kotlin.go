package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/sdk/schema"
)

type kotlinFields = schema.Map[schema.Field]

// kotlinScalars has each built-in type's name and zero value.
var kotlinScalars = map[string]struct{ name, zero string }{
	"string": {"String", `""`}, "bool": {"Boolean", "false"}, "int": {"Long", "0"}, "float": {"Double", "0.0"},
	"bytes": {"ByteArray", "ByteArray(0)"}, "time": {"Instant", "Instant.EPOCH"},
	"duration": {"Duration", "Duration.ZERO"}, "json": {"JsonObject", "emptyMap()"},
}

// kotlinSecrets stay out of toString, as all bytes do.
var kotlinSecrets = []string{
	"Config.password", "Config.invite", "Invite.code", "Invite.token", "MediaLink.url",
	"WebPushKeys.auth", "WebPushTarget.endpoint", "ApnsTarget.token", "FcmTarget.token",
}

// kotlinWriter collects the public types, and the internal code that converts them from and to JSON.
type kotlinWriter struct{ types, decoders, encoders strings.Builder }

func kotlin(s *schema.Schema) map[string]string {
	var w kotlinWriter
	for _, e := range s.Enums {
		w.enum(e.Name, e.Value)
	}
	for _, t := range s.Types {
		w.record(t.Name, "", t.Value)
	}
	for _, u := range s.Unions {
		w.union(u.Name, u.Value)
	}
	const (
		dir     = "sdk/kotlin/src/generated/"
		head    = "// " + banner + "\n\npackage im.rookery\n"
		imports = "\nimport java.time.Instant\nimport kotlin.time.Duration\n"
	)
	return map[string]string{
		dir + "Types.kt":            head + imports + w.types.String(),
		dir + "Calls.kt":            head + imports + kotlinCalls(s.Calls),
		dir + "RookeryException.kt": head + kotlinErrors(s.Errors),
		dir + "Codecs.kt": head + w.decoders.String() + "\ninternal fun encode(v: Any): Any = when (v) {\n" +
			w.encoders.String() + "    else -> encodeScalar(v)\n}\n",
	}
}

func (w *kotlinWriter) enum(name string, e schema.Enum) {
	fmt.Fprintf(&w.types, "\n/** %s */\npublic enum class %s(internal val wire: String) {\n", e.Doc, name)
	for _, value := range e.Values {
		fmt.Fprintf(&w.types, "    %s(%q),\n", strings.ToUpper(snake(value)), value)
	}
	w.types.WriteString("\n    /** A value that is newer than this SDK. */\n    UNKNOWN(\"unknown\"),\n}\n")
	fmt.Fprintf(&w.decoders, "\ninternal fun as%s(v: Any?): %[1]s = %[1]s.entries.find { it.wire == v } ?: %[1]s.UNKNOWN\n", name)
	fmt.Fprintf(&w.encoders, "    is %s -> v.wire\n", name)
}

func (w *kotlinWriter) union(name string, u schema.Union) {
	fmt.Fprintf(&w.types, `
/** %s */
public sealed class %s

/** A variant of [%[2]s] that is newer than this SDK. */
public data class Unknown%[2]s(val type: String, val fields: JsonObject) : %[2]s() {
    override fun toString(): String = "Unknown%[2]s(type=$type)"
}
`, u.Doc, name)
	var cases strings.Builder
	for _, v := range u.Variants {
		w.record(v.Name, name, v.Value)
		fmt.Fprintf(&cases, "    %q -> %s\n", schema.Tag(name, v.Name), kotlinVariant(v))
	}
	fmt.Fprintf(&w.decoders, "\ninternal fun as%s(v: Any?): %[1]s = when (val type = asString(asJson(v)[\"type\"])) {\n"+
		"%s    else -> Unknown%[1]s(type, asJson(v))\n}\n", name, &cases)
	fmt.Fprintf(&w.encoders, "    is Unknown%s -> v.fields\n", name)
}

func kotlinVariant(v schema.Entry[schema.Record]) string {
	if len(v.Value.Fields) == 0 {
		return v.Name
	}
	return "as" + v.Name + "(v)"
}

func (w *kotlinWriter) record(name, union string, r schema.Record) {
	fields := slices.DeleteFunc(kotlinOrder(r.Fields), func(f schema.Entry[schema.Field]) bool {
		return name == "Config" && isCallback(f.Name) // Client.open takes functions
	})
	parent, pairs := "", kotlinPairs(fields, "v.")
	if union != "" {
		parent = " : " + union + "()"
		pairs += fmt.Sprintf(`.with("type", %q)`, schema.Tag(union, name))
	}
	if union != "Event" { // no call takes one
		fmt.Fprintf(&w.encoders, "    is %s -> %s\n", name, pairs)
	}
	if len(fields) == 0 {
		fmt.Fprintf(&w.types, "\n/** %s */\npublic data object %s%s\n", r.Doc, name, parent)
		return
	}
	fmt.Fprintf(&w.types, "\n/** %s */\npublic data class %s(\n", r.Doc, name)
	fmt.Fprintf(&w.decoders, "\ninternal fun as%s(v: Any?): %[1]s {\n    val o = asJson(v)\n    return %[1]s(\n", name)
	for _, f := range fields {
		if f.Value.Doc != "" {
			fmt.Fprintf(&w.types, "    /** %s */\n", f.Value.Doc)
		}
		fmt.Fprintf(&w.types, "    val %s,\n", kotlinParameter(f))
		fmt.Fprintf(&w.decoders, "        %s,\n", kotlinDecode(f.Value, fmt.Sprintf("o[%q]", f.Name)))
	}
	fmt.Fprintf(&w.types, ")%s%s\n", parent, kotlinOverrides(name, fields))
	w.decoders.WriteString("    )\n}\n")
}

// kotlinOverrides corrects a data class, which would print secrets and compare arrays by identity.
func kotlinOverrides(name string, fields kotlinFields) string {
	var all, shown []string
	hasBytes := false
	for _, f := range fields {
		all = append(all, f.Name)
		if f.Value.Type == "bytes" {
			hasBytes = true
		} else if !slices.Contains(kotlinSecrets, name+"."+f.Name) {
			shown = append(shown, f.Name+"=$"+f.Name)
		}
	}
	if len(shown) == len(all) {
		return ""
	}
	body := fmt.Sprintf("    override fun toString(): String = \"%s(%s)\"\n", name, strings.Join(shown, ", "))
	if hasBytes {
		body += fmt.Sprintf(`    override fun equals(other: Any?): Boolean = other is %s && values().contentDeepEquals(other.values())
    override fun hashCode(): Int = values().contentDeepHashCode()
    private fun values(): Array<Any?> = arrayOf(%s)
`, name, strings.Join(all, ", "))
	}
	return " {\n" + body + "}"
}

func kotlinErrors(codes schema.Map[string]) string {
	var classes, cases strings.Builder
	for _, c := range codes {
		fmt.Fprintf(&classes, "    /** %s */\n    public class %s(failure: Failure) : RookeryException(failure)\n\n", c.Value, pascal(c.Name))
		fmt.Fprintf(&cases, "    %q -> RookeryException.%s(this)\n", c.Name, pascal(c.Name))
	}
	return fmt.Sprintf(`
/** A failed call, or the reason why a client has stopped. [failure] has the details. */
public sealed class RookeryException(public val failure: Failure) : Exception("${failure.code}: ${failure.message}") {
%s    /** A code that is newer than this SDK. */
    public class Unknown(failure: Failure) : RookeryException(failure)
}

/** Returns the exception for this failure's code. */
public fun Failure.toException(): RookeryException = when (code) {
%s    else -> RookeryException.Unknown(this)
}
`, &classes, &cases)
}

func kotlinCalls(calls schema.Map[schema.Call]) string {
	var b strings.Builder
	b.WriteString("\n/** The calls of a [Client]. Each can be cancelled, and fails with a [RookeryException]. */\n" +
		"public sealed class Calls {\n    internal abstract val session: Session\n")
	for _, c := range calls {
		if c.Value.Internal {
			continue
		}
		args := kotlinOrder(c.Value.Args)
		kotlinCall(&b, c, args)
		// The library takes a string in place of a TextContent.
		if i := slices.IndexFunc(args, func(f schema.Entry[schema.Field]) bool { return f.Value.Type == "Content" }); i >= 0 && c.Name != "forward" {
			args[i].Value.Type = "string"
			kotlinCall(&b, c, args)
		}
	}
	return b.String() + "}\n"
}

func kotlinCall(b *strings.Builder, c schema.Entry[schema.Call], args kotlinFields) {
	var parameters []string
	fmt.Fprintf(b, "\n    /**\n     * %s\n", c.Value.Doc)
	for _, f := range args {
		parameters = append(parameters, kotlinParameter(f))
		if f.Value.Doc != "" {
			fmt.Fprintf(b, "     * @param %s %s\n", f.Name, f.Value.Doc)
		}
	}
	request := fmt.Sprintf("%q, %s", c.Name, kotlinPairs(args, ""))
	if c.Value.Progress {
		b.WriteString("     * @param onProgress Gets the bytes so far, in the caller's coroutine.\n")
		parameters = append(parameters, "onProgress: ProgressListener? = null")
		request += ", onProgress"
	}
	result, decode := "Unit", ""
	if r := c.Value.Returns; r != nil {
		result, decode = kotlinType(*r), " v -> "+kotlinDecode(*r, "v")+" "
	}
	fmt.Fprintf(b, "     */\n    public suspend fun %s(%s): %s =\n        session.call(%s) {%s}\n",
		c.Name, strings.Join(parameters, ", "), result, request, decode)
}

// kotlinOrder returns a copy with the required fields first, so that callers need not name them.
func kotlinOrder(fields kotlinFields) kotlinFields {
	var required, optional kotlinFields
	for _, f := range fields {
		if f.Value.Required() {
			required = append(required, f)
		} else {
			optional = append(optional, f)
		}
	}
	return append(required, optional...)
}

func kotlinType(f schema.Field) string {
	name := f.Type
	if scalar, ok := kotlinScalars[name]; ok {
		name = scalar.name
	}
	if f.List {
		name = "List<" + name + ">"
	}
	if f.Nullable {
		name += "?"
	}
	return name
}

func kotlinParameter(f schema.Entry[schema.Field]) string {
	parameter := f.Name + ": " + kotlinType(f.Value)
	switch {
	case f.Value.Required():
		return parameter
	case f.Value.Nullable:
		return parameter + " = null"
	case f.Value.List:
		return parameter + " = emptyList()"
	}
	return parameter + " = " + kotlinScalars[f.Value.Type].zero
}

func kotlinPairs(fields kotlinFields, owner string) string {
	var b strings.Builder
	for _, f := range fields {
		method := "with"
		if f.Value.Defaulted {
			method = "unlessEmpty"
		}
		fmt.Fprintf(&b, ".%s(%q, %s%[2]s)", method, f.Name, owner)
	}
	return "Fields()" + b.String()
}

func kotlinDecode(f schema.Field, value string) string {
	switch {
	case f.Nullable:
		f.Nullable = false
		return value + "?.let { " + kotlinDecode(f, "it") + " }"
	case f.List:
		return "asList(" + value + ") { e -> as" + pascal(f.Type) + "(e) }"
	}
	return "as" + pascal(f.Type) + "(" + value + ")"
}
