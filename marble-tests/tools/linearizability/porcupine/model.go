package main

import (
	"slices"

	"github.com/anishathalye/porcupine"
)

// A write sets a value. If expected is given, it does so only if the key has that value.
type write struct {
	expected field
	value    value
}

// The state of one key.
//
// A write with an unknown outcome may take effect at any time after its call, or never. As an
// operation without an end, each such write would double porcupine's search. So its call only adds
// it to pending, and it takes effect when another operation finds a value that requires it.
type state struct {
	value   value
	pending []write
}

var model = (&porcupine.NondeterministicModel{
	Init: func() []any { return []any{state{}} },
	Step: func(before, input, _ any) (after []any) {
		for _, each := range before.(state).step(input.(line)) {
			after = append(after, each)
		}
		return after
	},
	Equal: func(a, b any) bool {
		x, y := a.(state), b.(state)
		return x.value == y.value && slices.Equal(x.pending, y.pending)
	},
}).ToModel()

// isInformative is false for an operation that has no effect and reports no value.
func (l line) isInformative() bool {
	if l.Outcome == "fail" {
		return l.Op == "cas" && l.Result.isGiven
	}
	return l.Outcome == "ok" || l.Op != "get"
}

// step returns the states that can follow an informative operation: none if it is impossible.
func (s state) step(l line) []state {
	written := l.Value.value
	if l.Op == "delete" {
		written = value{}
	}
	foundNothing := l.Op == "delete" && l.Result == field{isGiven: true}
	switch {
	case l.Outcome == "unknown":
		return []state{{s.value, append(slices.Clip(s.pending), write{l.Expected, written})}}
	case l.Outcome == "fail" && l.Result == l.Expected:
		return nil
	case l.Outcome == "fail", l.Op == "get", foundNothing:
		return s.reach(l.Result.value)
	case l.Expected.isGiven:
		states := s.reach(l.Expected.value)
		for at := range states {
			states[at].value = written
		}
		return states
	default:
		return []state{{written, s.pending}}
	}
}

// reach returns the states in which the key has the wanted value, after pending writes if needed.
func (s state) reach(wanted value) (states []state) {
	if s.value == wanted {
		return []state{s}
	}
	// Prefer a write that expects the current value: any other way can replace it later.
	if at := slices.Index(s.pending, write{field{true, s.value}, wanted}); at >= 0 {
		return []state{{wanted, without(s.pending, at)}}
	}
	for at, last := range s.pending {
		// Of equal writes, try only the first.
		if last.value != wanted || slices.Index(s.pending, last) < at {
			continue
		}
		before := []state{{s.value, without(s.pending, at)}}
		if last.expected.isGiven {
			before = before[0].reach(last.expected.value)
		}
		for _, each := range before {
			states = append(states, state{wanted, each.pending})
		}
	}
	return states
}

func without(writes []write, at int) []write {
	return slices.Delete(slices.Clone(writes), at, at+1)
}
