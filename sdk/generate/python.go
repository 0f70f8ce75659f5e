package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/rookery-im/rookery/sdk/schema"
)

var (
	pythonTypes = map[string]string{
		"string": "str", "bool": "bool", "int": "int", "float": "float", "bytes": "bytes",
		"time": "datetime", "duration": "float | timedelta", "json": "dict[str, Any]", "Failure": "RookeryError",
	}
	pythonZeros = map[string]string{"string": `""`, "bool": "False", "int": "0", "float": "0.0", "bytes": `b""`}
	// The plain names of these errors are those of Python's own.
	pythonErrors = map[string]string{"timeout": "CallTimeout", "cancelled": "CallCancelled"}
	pythonPaths  = []string{"path", "directory", "store", "caFile"}
	pythonUUIDs  = []string{"id", "ids", "replyTo", "around", "idempotencyKey"}
	// A repr leaves out these fields, and all bytes.
	pythonSecrets = []string{"Invite.code", "Invite.token", "MediaLink.url", "WebPushKeys.auth", "WebPushTarget.endpoint", "ApnsTarget.token", "FcmTarget.token"}
)

type pythonField = schema.Entry[schema.Field]

// pythonFile is a module that is being written.
type pythonFile struct {
	*schema.Schema
	strings.Builder
}

func python(s *schema.Schema) map[string]string {
	files := map[string]string{}
	for name, write := range map[string]func(*pythonFile){
		"models": (*pythonFile).models, "_codes": (*pythonFile).codes, "_codec": (*pythonFile).codec, "_calls": (*pythonFile).calls,
		"_device": (*pythonFile).device,
	} {
		p := &pythonFile{Schema: s}
		p.line("# %s", banner)
		write(p)
		files["sdk/python/src/rookery/"+name+".py"] = p.String()
	}
	return files
}

func (p *pythonFile) line(format string, args ...any) { fmt.Fprintf(p, format+"\n", args...) }

func (p *pythonFile) export(names []string) {
	slices.Sort(names)
	p.line("\n\n__all__ = [\n    \"%s\",\n]", strings.Join(names, "\",\n    \""))
}

// records visits each dataclass. Config becomes a constructor's arguments, and Failure an exception.
func (p *pythonFile) records(visit func(name, union string, r schema.Record)) {
	for _, t := range p.Types {
		if t.Name != "Config" && t.Name != "Failure" {
			visit(t.Name, "", t.Value)
		}
	}
	for _, u := range p.Unions {
		for _, v := range u.Value.Variants {
			visit(v.Name, u.Name, v.Value)
		}
	}
}

func (p *pythonFile) codes() {
	p.line("\"\"\"An exception for each error code.\"\"\"\n\nfrom .errors import RookeryError")
	var names, table []string
	for _, e := range p.Errors {
		name := cmp.Or(pythonErrors[e.Name], pascal(e.Name)) + "Error"
		names, table = append(names, name), append(table, fmt.Sprintf("    %q: %s,", e.Name, name))
		bases := "RookeryError"
		if e.Name == "timeout" {
			bases += ", TimeoutError"
		}
		p.line("\n\nclass %s(%s):\n    \"\"\"%s\"\"\"", name, bases, e.Value)
	}
	p.line("\n\nBY_CODE: dict[str, type[RookeryError]] = {\n%s\n}", strings.Join(table, "\n"))
	p.export(names)
}

// pythonDevice has a module of its own, because errors name devices and the other models name errors.
const pythonDevice = "Device"

func (p *pythonFile) device() {
	p.line(`"""The one model that errors need. Import it from rookery.models."""

from dataclasses import dataclass`)
	p.records(func(name, _ string, r schema.Record) {
		if name == pythonDevice {
			p.dataclass(name, r)
		}
	})
}

func (p *pythonFile) models() {
	p.line(`"""The events, contents and results of a client."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass, field
from datetime import datetime
from typing import Any, TypeAlias

from ._device import Device
from ._values import OpenEnum
from .errors import RookeryError`)
	var names []string
	for _, e := range p.Enums {
		names = append(names, e.Name)
		p.line("\n\nclass %s(OpenEnum):\n    \"\"\"%s\"\"\"\n", e.Name, e.Value.Doc)
		for _, value := range slices.Concat(e.Value.Values, []string{"unknown"}) {
			p.line("    %s = %q", strings.ToUpper(snake(value)), value)
		}
	}
	variants := map[string]string{}
	p.records(func(name, union string, r schema.Record) {
		names = append(names, name)
		variants[union] += name + "\n    | "
		if name != pythonDevice {
			p.dataclass(name, r)
		}
	})
	for _, u := range p.Unions {
		names = append(names, u.Name, "Unknown"+u.Name)
		p.dataclass("Unknown"+u.Name, schema.Record{
			Doc: "A variant that only a newer library knows.", Fields: []pythonField{{Name: "type", Value: schema.Field{Type: "string"}}},
		})
		p.line("\n\n%s: TypeAlias = (\n    %sUnknown%s\n)\n\"\"\"%s\"\"\"", u.Name, variants[u.Name], u.Name, u.Value.Doc)
	}
	p.export(names)
}

func (p *pythonFile) dataclass(name string, r schema.Record) {
	p.line("\n\n@dataclass(frozen=True, slots=True)\nclass %s:\n    \"\"\"%s\"\"\"", name, r.Doc)
	required, optional := pythonSplit(r.Fields)
	for i, f := range slices.Concat(required, optional) {
		if i == 0 {
			p.line("")
		}
		if i == len(required) {
			p.line("    _: KW_ONLY")
		}
		value := pythonDefault(" = ", f.Value)
		if f.Value.Type == "bytes" || slices.Contains(pythonSecrets, name+"."+f.Name) {
			value = " = field(repr=False" + pythonDefault(", default=", f.Value) + ")"
		} else if f.Value.List && f.Value.Defaulted {
			value = " = field(default_factory=list)"
		}
		p.line("    %s: %s%s", snake(f.Name), pythonType(f.Value, ""), value)
		if f.Value.Doc != "" {
			p.line(`    """%s"""`, f.Value.Doc)
		}
	}
}

func (p *pythonFile) codec() {
	p.line(`"""Converts the models from and to JSON."""

from collections.abc import Callable
from typing import Any

from . import _values as v
from . import models as m
from .errors import RookeryError


def decode_failure(j: Any) -> RookeryError:
    error = v.error_of(j)
    error.missing = [decode_device(x) for x in j.get("missing", ())]
    error.extra = [decode_device(x) for x in j.get("extra", ())]
    return error`)
	p.records(func(name, _ string, r schema.Record) {
		p.line("\n\ndef decode_%s(j: Any) -> m.%s:\n    return m.%[2]s(", snake(name), name)
		for _, f := range r.Fields {
			p.line("        %s=%s,", snake(f.Name), p.decode(f.Value, "j", f.Name))
		}
		p.line("    )")
	})
	for _, u := range p.Unions {
		p.line("\n\ndef decode_%s(j: Any) -> m.%s:\n    tag = j[\"type\"]", snake(u.Name), u.Name)
		for _, v := range u.Value.Variants {
			p.line("    if tag == %q:\n        return decode_%s(j)", schema.Tag(u.Name, v.Name), snake(v.Name))
		}
		p.line("    return m.Unknown%s(tag)", u.Name)
	}
	inputs := map[string]bool{}
	for _, c := range p.Calls {
		p.reach(c.Value.Args, inputs)
	}
	p.line("\n\nENCODERS: dict[type, Callable[[Any], dict[str, Any]]] = {")
	p.records(func(name, union string, r schema.Record) {
		if object := pythonObject(r.Fields, "x.", "    "); inputs[name] {
			if union != "" {
				object = fmt.Sprintf("{\n        \"type\": %q,%s", schema.Tag(union, name), object[1:])
			}
			p.line("    m.%s: lambda x: %s,", name, object)
		}
	})
	p.line("}")
}

// reach marks the records that the fields may hold.
func (p *pythonFile) reach(fields []pythonField, marked map[string]bool) {
	for _, f := range fields {
		p.records(func(name, union string, r schema.Record) {
			if (f.Value.Type == name || f.Value.Type == union) && !marked[name] {
				marked[name] = true
				p.reach(r.Fields, marked)
			}
		})
	}
}

// decoder names the function that reads a type, or nothing if JSON has the type.
func (p *pythonFile) decoder(name string) string {
	if _, ok := p.Enums.Get(name); ok {
		return "m." + name
	} else if name == pascal(name) {
		return "decode_" + snake(name)
	}
	return map[string]string{"bytes": "v.decode_bytes", "time": "v.decode_time", "float": "float"}[name]
}

// decode returns the expression that reads a key of an object.
func (p *pythonFile) decode(f schema.Field, object, key string) string {
	value, convert, absent := fmt.Sprintf("%s[%q]", object, key), p.decoder(f.Type), strings.Replace(pythonDefault("", f), "()", "[]", 1)
	switch {
	case convert == "" && f.Nullable:
		return fmt.Sprintf("%s.get(%q)", object, key)
	case convert == "" && f.Defaulted:
		return fmt.Sprintf("%s.get(%q, %s)", object, key, absent)
	case convert != "" && f.List:
		value = fmt.Sprintf("[%s(x) for x in %s]", convert, value)
	case convert != "":
		value = convert + "(" + value + ")"
	}
	if f.Required() {
		return value
	}
	return fmt.Sprintf("%s if %s.get(%q) is None else %s", absent, object, key, value)
}

func (p *pythonFile) calls() {
	p.line(`"""The options and calls of both clients."""

from abc import ABC, abstractmethod
from collections.abc import Sequence
from datetime import datetime, timedelta
from os import PathLike
from typing import IO, Any
from uuid import UUID

from . import _codec as c
from . import _values as v
from . import models as m`)
	config, _ := p.Types.Get("Config")
	for _, form := range []struct{ prefix, def, await string }{{"", "def", ""}, {"Async", "async def", "await "}} {
		p.line(`

class %sCalls(ABC):
    @abstractmethod
    def _open(self, config: dict[str, Any]) -> None: ...

    @abstractmethod
    %s _call(self, name: str, args: dict[str, Any], timeout: v.Timeout, progress: v.Progress | None = None) -> Any: ...`, form.prefix, form.def)
		p.signature("def __init__", form.prefix, schema.Call{Doc: config.Doc, Args: config.Fields})
		p.line("        self._open(%s)", pythonObject(config.Fields, "", "        "))
		for _, c := range p.Calls {
			if !c.Value.Internal {
				p.method(form.def, form.await, c.Name, c.Value)
			}
		}
	}
}

func (p *pythonFile) method(def, await, name string, c schema.Call) {
	extra, passed := []string{"timeout: v.Timeout = None"}, "timeout"
	if c.Progress {
		extra, passed = append(extra, "progress: v.Progress | None = None"), "timeout, progress"
	}
	p.signature(def+" "+snake(name), "", c, extra...)
	call := fmt.Sprintf("%sself._call(%q, %s, %s)", await, name, pythonObject(c.Args, "", "        "), passed)
	if c.Returns == nil {
		p.line("        %s", call)
		return
	}
	annotation, result := "", p.decode(*c.Returns, "answer", "result")
	if convert := p.decoder(c.Returns.Type); convert == "" {
		annotation = ": dict[str, " + pythonType(*c.Returns, "m.") + "]"
	} else if strings.HasPrefix(convert, "decode_") {
		result = strings.Replace(result, convert, "c."+convert, 1)
	}
	p.line("        answer%s = %s\n        return %s", annotation, call, result)
}

func (p *pythonFile) signature(start, prefix string, c schema.Call, extra ...string) {
	required, optional := pythonSplit(c.Args)
	var parameters []string
	docs, returns := "", "None"
	for _, f := range slices.Concat(required, optional) {
		annotation, value := pythonType(f.Value, "m."), pythonDefault(" = ", f.Value)
		switch {
		case isCallback(f.Name):
			annotation, value = "v."+prefix+"TokenSource | None", " = None"
		case f.Value.Type == "Content":
			annotation = "str | " + annotation
		case slices.Contains(pythonUUIDs, f.Name):
			annotation = strings.Replace(annotation, "str", "UUID | str", 1)
		case f.Value.Type == "bytes":
			annotation = "IO[bytes] | " + annotation
		case slices.Contains(pythonPaths, f.Name):
			annotation = "PathLike[str] | " + annotation
		}
		parameters = append(parameters, snake(f.Name)+": "+annotation+value)
		if f.Value.Doc != "" {
			docs += fmt.Sprintf("    %s: %s\n        ", snake(f.Name), f.Value.Doc)
		}
	}
	if docs != "" {
		docs = "\n\n        Args:\n        " + docs
	}
	if c.Returns != nil {
		returns = pythonType(*c.Returns, "m.")
	}
	parameters = slices.Concat([]string{"self"}, slices.Insert(parameters, len(required), "*"), extra)
	list := strings.Join(parameters, ", ")
	if len(list) > 70 {
		list = "\n        " + strings.Join(parameters, ",\n        ") + ",\n    "
	}
	p.line("\n    %s(%s) -> %s:\n        \"\"\"%s%s\"\"\"", start, list, returns, c.Doc, docs)
}

func pythonSplit(fields []pythonField) (required, optional []pythonField) {
	for _, f := range fields {
		if f.Value.Required() {
			required = append(required, f)
		} else {
			optional = append(optional, f)
		}
	}
	return required, optional
}

func pythonType(f schema.Field, module string) string {
	name := cmp.Or(pythonTypes[f.Type], module+f.Type)
	if f.List {
		name = "Sequence[" + name + "]"
	}
	if f.Nullable {
		name += " | None"
	}
	return name
}

func pythonDefault(prefix string, f schema.Field) string {
	switch {
	case f.Required():
		return ""
	case f.Nullable:
		return prefix + "None"
	case f.List:
		return prefix + "()"
	}
	return prefix + pythonZeros[f.Type]
}

// pythonObject returns the dictionary to send. The JSON encoder converts the records in it.
func pythonObject(fields []pythonField, owner, indent string) string {
	var entries []string
	for _, f := range fields {
		value := owner + snake(f.Name)
		if data, _ := schema.Map[schema.Field](fields).Get("data"); f.Name == "name" && data.Type == "bytes" {
			value += " or v.file_name(data)"
		}
		if f.Value.Defaulted {
			value += " or None"
		}
		if slices.Contains([]string{"bytes", "time", "duration"}, f.Value.Type) {
			value = fmt.Sprintf("v.encode_%s(%q, %s)", f.Value.Type, snake(f.Name), value)
		}
		entries = append(entries, fmt.Sprintf("\n%s    %q: %s,", indent, f.Name, value))
	}
	if len(entries) == 0 && owner == "" {
		return "{}"
	}
	return "{" + strings.Join(entries, "") + "\n" + indent + "}"
}
