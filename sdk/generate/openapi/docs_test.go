package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/rookery-im/rookery/internal/testing/doctest"
)

// The page must match the description that the server is tested against.
func TestDocsAreCurrent(t *testing.T) {
	a, err := readAPI([]byte(read(t, source)))
	if err != nil {
		t.Fatal(err)
	}
	p := &restPage{api: a, t: t}
	p.write()
	doctest.Check(t, "../../../docs/reference/rest.md", doctest.Linked(p.text.String()))
}

// restPage writes docs/reference/rest.md.
type restPage struct {
	*api
	t    *testing.T
	text strings.Builder
}

func (p *restPage) paragraph(parts ...string) {
	if text := join(" ", parts...); text != "" {
		p.text.WriteString("\n" + strings.TrimSpace(text) + "\n")
	}
}

func (p *restPage) write() {
	p.text.WriteString(doctest.Title("REST API", source))
	p.paragraph("This page describes every call in [openapi.yaml](../openapi.yaml). That file also has the regular expressions that string values must match.",
		"[Error codes](errors.md) explains how to handle each error. To find a call with the site's search, type its path without the leading slash.")
	p.paragraph(p.root.at("info", "description").Value)

	components := p.root.at("components")
	p.paragraph("## Credentials")
	var rows [][]string
	for name, s := range components.at("securitySchemes").pairs() {
		place := "the `Authorization: Bearer` header"
		if s.at("in").exists() {
			place = fmt.Sprintf("the %s parameter `%s`", s.text("in"), s.text("name"))
		}
		rows = append(rows, []string{code(name), place, s.text("description")})
	}
	p.text.WriteString(doctest.Table([]string{"credential", "sent in", "description"}, rows))

	p.areas()

	p.paragraph("## Shared responses")
	for name, response := range components.at("responses").pairs() {
		p.paragraph("###", name, "response")
		p.response("", response)
	}
	p.paragraph("## Schemas")
	for name, schema := range components.at("schemas").pairs() {
		p.paragraph("###", name, "schema")
		p.paragraph(schema.text("description"))
		p.paragraph("Type:", typeOf(schema)+".", labelled("Pattern:", code(schema.text("pattern"))), labelled("Examples:", codes(schema.texts("examples"), ", ")))
		p.fields(schema)
	}
}

// areas writes each call under the first of its tags.
func (p *restPage) areas() {
	tags := p.root.at("tags").items()
	for i, tag := range tags {
		p.paragraph("##", upperFirst(tag.text("name")))
		p.paragraph(tag.text("description"))
		for path, item := range p.root.at("paths").pairs() {
			for method, op := range item.pairs() {
				if !op.at("responses").exists() {
					continue
				}
				area := slices.IndexFunc(tags, func(tag node) bool { return slices.Index(op.texts("tags"), tag.text("name")) == 0 })
				if area < 0 {
					p.t.Fatalf("%s %s needs one of the document's tags", method, path)
				}
				if area == i {
					p.paragraph("###", strings.ToUpper(method), path)
					p.call(item, op)
				}
			}
		}
	}
}

func (p *restPage) call(item, op node) {
	security := op.at("security")
	if !security.exists() {
		security = p.root.at("security")
	}
	var credentials []string
	for _, choice := range security.items() {
		for name := range choice.pairs() {
			credentials = append(credentials, name)
		}
	}
	p.paragraph("**"+op.text("summary")+"**", "("+code(op.text("operationId"))+").", "Credential:", cmp.Or(codes(credentials, " or "), "none")+".")
	p.paragraph(op.at("description").Value)

	var rows [][]string
	for _, own := range append(item.at("parameters").items(), op.at("parameters").items()...) {
		param, _ := p.resolve(own, "")
		name := join(" ", code(param.text("name")), when(param.text("required") == "true", "(required)"))
		rows = append(rows, []string{name, param.text("in"), typeOf(param.at("schema")), cmp.Or(own.text("description"), param.text("description"))})
	}
	p.text.WriteString(doctest.Table([]string{"parameter", "in", "type", "description"}, rows))

	if body := op.at("requestBody"); body.exists() {
		p.content(join(" ", "**Request"+when(body.text("required") != "true", " (optional body)")+".**", body.text("description")), body)
	}
	p.responses(op.at("responses"))
}

// responses writes the errors that the call does not describe itself on one line.
func (p *restPage) responses(responses node) {
	var described [][]string
	var usual []string
	for status, response := range responses.pairs() {
		_, shared := p.resolve(response, "")
		link := fmt.Sprintf("[%s](#%s-response)", status, strings.ToLower(shared))
		switch {
		case shared == "":
			p.response("**Response "+status+".**", response)
		case status < "400":
			p.paragraph("**Response "+status+".**", response.text("description"), "See", strings.Replace(link, status, shared, 1)+".")
		case response.at("description").exists():
			described = append(described, []string{link, response.text("description")})
		default:
			usual = append(usual, link)
		}
	}
	p.text.WriteString(doctest.Table([]string{"error", "cause"}, described))
	p.paragraph(labelled("Common errors:", strings.Join(usual, ", ")))
}

func (p *restPage) response(lead string, response node) {
	p.content(join(" ", lead, response.text("description")), response)
	var rows [][]string
	for name, own := range response.at("headers").pairs() {
		header, _ := p.resolve(own, "")
		rows = append(rows, []string{code(name), typeOf(header.at("schema")), cmp.Or(own.text("description"), header.text("description"))})
	}
	p.text.WriteString(doctest.Table([]string{"header", "type", "description"}, rows))
}

// content writes the body of a request or a response, after a leading text.
func (p *restPage) content(lead string, message node) {
	for mediaType, content := range message.at("content").pairs() {
		schema := content.at("schema")
		p.paragraph(lead, "Body:", join(", ", when(mediaType != "application/json", code(mediaType)), typeOf(schema))+".", schema.text("description"))
		lead = ""
		p.fields(schema)
		if example := content.at("example"); example.exists() {
			p.paragraph("Example:", code(asJSON(example)))
		}
	}
	p.paragraph(lead)
}

func (p *restPage) fields(schema node) {
	p.text.WriteString(doctest.Table([]string{"field", "type", "description"}, fieldRows(schema, "", "(required)")))
}

// fieldRows lists an object's fields, with those of nested objects that have no name of their own.
func fieldRows(s node, path, requiredMark string) [][]string {
	var rows [][]string
	for name, field := range s.at("properties").pairs() {
		name, required := join(".", path, name), slices.Contains(s.texts("required"), name)
		rows = append(rows, []string{join(" ", code(name), when(required, requiredMark)), typeOf(field), field.text("description")})
		rows = append(rows, fieldRows(field, name, "(required)")...)
	}
	if items := s.at("items"); items.exists() {
		rows = append(rows, fieldRows(items, path+"[]", "(required)")...)
	}
	if values := s.at("additionalProperties"); values.exists() {
		rows = append(rows, fieldRows(values, path+".*", "(required)")...)
	}
	for i, choice := range s.at("oneOf").items() {
		for _, row := range fieldRows(choice, path, "") {
			row[0] += fmt.Sprintf(" (form %d)", i+1)
			rows = append(rows, row)
		}
	}
	for _, part := range s.at("allOf").items() {
		rows = append(rows, fieldRows(part, path, requiredMark)...)
	}
	return rows
}

// typeOf describes a schema in a phrase, without its fields.
func typeOf(s node) string {
	kind := s.text("type")
	switch {
	case s.at("$ref").exists():
		name := strings.TrimPrefix(s.text("$ref"), "#/components/schemas/")
		kind = fmt.Sprintf("[%s](#%s-schema)", name, strings.ToLower(name))
	case s.at("enum").exists():
		kind = codes(s.texts("enum"), " or ")
	case s.at("const").exists():
		kind = code(s.text("const"))
	case s.at("oneOf").exists():
		kind = strings.Join(slices.Compact(typesOf(s.at("oneOf"))), " or ")
		if kind == "object" || kind == "" {
			kind = "object in one of several forms"
		}
	case s.at("allOf").exists():
		kind = strings.Join(typesOf(s.at("allOf")), " ")
	case s.at("anyOf").exists():
		kind += " " + strings.Join(typesOf(s.at("anyOf")), " or ")
	case kind == "array":
		kind = join(" of ", kind, typeOf(s.at("items")))
	case s.at("additionalProperties").Kind == yaml.MappingNode:
		kind = "map of " + typeOf(s.at("additionalProperties"))
	case kind == "" && s.at("required").exists():
		kind = "with " + codes(s.texts("required"), " and ")
	}

	limits := []string{s.text("format"), s.text("contentEncoding")}
	for _, key := range []string{"minimum", "maximum", "minLength", "maxLength", "minItems", "maxItems", "default"} {
		if repeatsFormat := strings.HasSuffix(key, "Length") && strings.HasSuffix(s.text("format"), "-bytes"); !repeatsFormat {
			limits = append(limits, labelled(key, s.text(key)))
		}
	}
	if text := join(", ", limits...); text != "" {
		return kind + " (" + text + ")"
	}
	return kind
}

func typesOf(list node) []string {
	var types []string
	for _, s := range list.items() {
		types = append(types, typeOf(s))
	}
	return types
}

// asJSON keeps the order of an example's keys, which encoding/json would sort.
func asJSON(n node) string {
	var parts []string
	switch {
	case n.Kind == yaml.MappingNode:
		for key, value := range n.pairs() {
			parts = append(parts, fmt.Sprintf("%q: %s", key, asJSON(value)))
		}
		return "{" + strings.Join(parts, ", ") + "}"
	case n.Kind == yaml.SequenceNode:
		for _, item := range n.items() {
			parts = append(parts, asJSON(item))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case slices.Contains([]string{"!!int", "!!float", "!!bool", "!!null"}, n.Tag):
		return n.Value
	}
	return fmt.Sprintf("%q", n.Value)
}

// join leaves out empty parts, and the next four functions return "" for nothing.
func join(separator string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(parts), func(part string) bool { return part == "" }), separator)
}

func when(condition bool, text string) string {
	if condition {
		return text
	}
	return ""
}

func labelled(label, text string) string { return when(text != "", label+" "+text) }

func code(text string) string { return when(text != "", "`"+text+"`") }

func codes(texts []string, separator string) string {
	return code(strings.Join(texts, "`"+separator+"`"))
}
