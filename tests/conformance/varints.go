package main

import (
	"fmt"
	"slices"
)

// A DescribeGroups request in which one varint at a time has five bytes, with bits that do not fit into 32.
func varintSteps() []step {
	header := []byte{0, 15, 0, 5, 0, 0, 0, 1, 0, 1, 'x'}
	rest := []byte{0, 2, 2, 'g', 0, 1, 9, 1, 'x'}
	s := &script{}
	for _, varint := range []struct {
		name string
		at   int
	}{{"header's tag count", 0}, {"array length", 1}, {"string length", 2}, {"tag count", 5}, {"tag", 6}, {"tag size", 7}} {
		for _, last := range []byte{0, 0x08, 0x10, 0x70, 0x80} {
			long := []byte{rest[varint.at] | 0x80, 0x80, 0x80, 0x80, last}
			frame := slices.Concat(header, rest[:varint.at], long, rest[varint.at+1:])
			s.add(fmt.Sprintf("Varint of the %s with the fifth byte %#x", varint.name, last), func(*broker) message { return frame }, 0)
		}
	}
	return s.steps
}
