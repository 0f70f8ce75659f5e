package scenario

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// mix is the value of the --mix flag: each chat type's relative share of the deliveries, keyed by group size.
type mix map[int]float64

const (
	directSize = 0 // the key of direct chats in a mix
	kindsMax   = 16
	weightMax  = 1e6
)

func defaultMix() mix { return mix{directSize: 1, 8: 1, 40: 1} }

var groupKind = regexp.MustCompile(`^groups?(\d{1,7})$`)

// sizeOf returns the group size of a chat type, such as direct or group8.
func sizeOf(kind string) (size int, known bool) {
	if m := groupKind.FindStringSubmatch(kind); m != nil {
		size, _ = strconv.Atoi(m[1]) // cannot fail: groupKind matches at most 7 digits
		return size, size >= 2
	}
	return directSize, kind == directChats
}

func (m *mix) String() string {
	if m == nil {
		return ""
	}
	var items []string
	for _, size := range slices.Sorted(maps.Keys(*m)) {
		kind := fmt.Sprint("group", size)
		if size == directSize {
			kind = directChats
		}
		items = append(items, fmt.Sprintf("%s=%g", kind, (*m)[size]))
	}
	return strings.Join(items, ",")
}

func (m *mix) Set(list string) error {
	*m = mix{}
	for item := range strings.SplitSeq(list, ",") {
		kind, text, _ := strings.Cut(item, "=")
		size, known := sizeOf(strings.TrimSpace(kind))
		weight, err := strconv.ParseFloat(strings.TrimSuffix(strings.TrimSpace(text), "%"), 64)
		_, repeated := (*m)[size]
		switch isWeight := err == nil && weight >= 0 && weight <= weightMax; {
		case !known || !isWeight:
			return fmt.Errorf("%q is not direct=SHARE, or groupN=SHARE for groups of N members; write --mix direct=70,group8=20,group200=10", item)
		case repeated:
			return fmt.Errorf("%q repeats a chat type", item)
		case len(*m) == kindsMax:
			return fmt.Errorf("there are more than %d chat types", kindsMax)
		}
		(*m)[size] = weight
	}
	maps.DeleteFunc(*m, func(_ int, weight float64) bool { return weight == 0 })
	if len(*m) == 0 {
		return fmt.Errorf("all shares in %q are 0", list)
	}
	return nil
}

// of returns the mix to use for one value of --chats. If the value names a single chat type, the result has only that
// type. Otherwise the result is m.
func (m mix) of(chats string) mix {
	if size, isOneKind := sizeOf(chats); isOneKind {
		return mix{size: 1}
	}
	return m
}

// share returns a chat type's fraction of the deliveries, from 0 to 1.
func (m mix) share(size int) float64 {
	sum := 0.0
	for _, kind := range slices.Sorted(maps.Keys(m)) {
		sum += m[kind]
	}
	return m[size] / sum
}
