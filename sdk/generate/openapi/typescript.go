package main

import (
	"fmt"
	"slices"
	"strings"
)

var tsScalars = map[string]string{
	"string": "string", "integer": "number", "boolean": "boolean", "uint64": "bigint", "date-time": "string",
	"bytes": "Uint8Array", "json": "Record<string, unknown>", "file": "Blob", "none": "void",
}

func tsType(t *dataType, namespace string) string {
	switch t.kind {
	case "object", "enum":
		return namespace + t.name
	case "array":
		return tsType(t.item, namespace) + "[]"
	case "map":
		return "Record<string, " + tsType(t.item, namespace) + ">"
	}
	return tsScalars[t.kind]
}

// tsArgument widens the type of an argument.
func tsArgument(t *dataType) string {
	return tsType(t, "") + map[string]string{"bytes": " | string", "file": " | Uint8Array"}[t.kind]
}

func tsDoc(indent, text string) string {
	if text == "" {
		return ""
	}
	return indent + "/** " + strings.ReplaceAll(text, "*/", `*\/`) + " */\n"
}

func tsInterface(name string, fields []field, typeOf func(*dataType) string) string {
	code := "export interface " + name + " {\n"
	for _, f := range fields {
		if !f.required {
			f.name += "?"
		}
		code += fmt.Sprintf("%s  %s: %s;\n", tsDoc("  ", f.doc), f.name, typeOf(f.typ))
	}
	return code + "}\n"
}

func tsModels(a *api) string {
	code := "// " + banner + "\n"
	for _, t := range a.models {
		code += "\n" + tsDoc("", t.doc)
		if t.kind == "enum" {
			code += fmt.Sprintf("export type %s = %s;\n", t.name, quoted(t.values, " | "))
		} else {
			code += tsInterface(t.name, t.fields, func(t *dataType) string { return tsType(t, "") })
		}
	}
	for _, c := range a.calls {
		if c.named != nil {
			code += "\n" + tsInterface(c.name+"Params", c.named, tsArgument)
		}
	}
	code += "\nexport type WebhookBody ="
	for _, e := range a.events {
		code += fmt.Sprintf("\n  | { type: %s; data: %s }", quoted(e.types, " | "), e.data.name)
	}
	return code + ";\n"
}

// tsShape says where a value differs from its JSON. It is empty if it never does.
func tsShape(t *dataType) string {
	switch t.kind {
	case "bytes", "uint64", "file":
		return `"` + t.kind + `"`
	case "array":
		return tsShape(t.item)
	case "map":
		return tsShape(&dataType{fields: []field{{name: `"*"`, typ: t.item}}})
	}
	var parts []string
	for _, f := range t.fields {
		if shape := tsShape(f.typ); shape != "" {
			parts = append(parts, f.name+": "+shape)
		}
	}
	if parts == nil {
		return ""
	}
	return "{ " + strings.Join(parts, ", ") + " }"
}

func tsShapes(a *api) string {
	code := "// " + banner + "\n\nimport type { Shape } from \"./json.js\";\n\nexport const eventShapes = new Map<string, Shape>([\n"
	for _, e := range a.events {
		for _, name := range e.types {
			if shape := tsShape(e.data); shape != "" {
				code += fmt.Sprintf("  [%q, %s],\n", name, shape)
			}
		}
	}
	return code + "]);\n"
}

func tsClient(a *api) string {
	var methods []string
	for _, c := range a.calls {
		methods = append(methods, tsMethod(c))
	}
	return "// " + banner + `

import type * as m from "./models.gen.js";
import { type CallOptions, Transport } from "./transport.js";

/** One method for each call of the server API. */
export class ServerCalls extends Transport {
` + strings.Join(methods, "\n") + "}\n"
}

// tsLateParams are the calls that were released without parameters. They take them among their options,
// which keep their place in the arguments.
var tsLateParams = []string{"Ban"}

func tsMethod(c call) string {
	var signature string
	var ids []string
	request := []string{fmt.Sprintf("method: %q", c.method), fmt.Sprintf("path: %q", c.path)}
	add := func(format, value string) {
		if value != "" {
			request = append(request, fmt.Sprintf(format, value))
		}
	}
	for _, f := range c.positional {
		signature += f.name + ": " + tsArgument(f.typ) + ", "
		if f.in == "path" {
			ids = append(ids, f.name)
		} else {
			request = append(request, f.name)
		}
	}
	options := "CallOptions"
	if slices.Contains(tsLateParams, c.name) {
		options = fmt.Sprintf("m.%sParams & CallOptions", c.name)
		request = append(request, "params: { ...options, signal: undefined, timeoutMs: undefined }")
	} else if c.named != nil {
		optional := "?"
		if slices.ContainsFunc(c.named, func(f field) bool { return f.required }) {
			optional = ""
		}
		signature += fmt.Sprintf("params%s: m.%sParams, ", optional, c.name)
		request = append(request, "params")
	}
	add("ids: { %s }", strings.Join(ids, ", "))
	for _, part := range []string{"query", "header", "body"} {
		add(part+": [%s]", quoted(c.namesIn(part), ", "))
	}
	add("input: %s", tsShape(&dataType{fields: c.named}))
	add("output: %s", tsShape(c.result))
	return fmt.Sprintf("%s  %s(%soptions?: %s): Promise<%s> {\n    return this.call({\n      %s,\n    }, options);\n  }\n",
		tsDoc("  ", c.doc), lowerFirst(c.name), signature, options, tsType(c.result, "m."), strings.Join(request, ",\n      "))
}
