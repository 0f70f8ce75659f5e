package main

import (
	"iter"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// node is a part of a YAML document. It keeps the order of keys, and the zero node is absent.
type node yaml.Node

func (n node) exists() bool { return n.Kind != 0 }

func (n node) pairs() iter.Seq2[string, node] {
	return func(yield func(string, node) bool) {
		for pair := range slices.Chunk(n.items(), 2) {
			if len(pair) < 2 || !yield(pair[0].Value, pair[1]) {
				return
			}
		}
	}
}

func (n node) items() []node {
	var items []node
	for _, item := range n.Content {
		if item.Alias != nil {
			item = item.Alias
		}
		items = append(items, node(*item))
	}
	return items
}

func (n node) at(path ...string) node {
	if len(path) == 0 {
		return n
	}
	for key, value := range n.pairs() {
		if key == path[0] {
			return value.at(path[1:]...)
		}
	}
	return node{}
}

// text returns the scalar at a key, on one line.
func (n node) text(key string) string { return strings.Join(strings.Fields(n.at(key).Value), " ") }

func (n node) texts(key string) []string {
	var texts []string
	for _, item := range n.at(key).items() {
		texts = append(texts, item.Value)
	}
	return texts
}
