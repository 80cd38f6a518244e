// The same kinds of command as in libraries/commands.ts.
package main

import (
	"bytes"
	"strconv"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

type commandKind struct {
	create func(serial int64) []byte
	// The bytes of a text, or the lines of an order.
	sizeOf func(command []byte) int
}

var commandKinds = map[string]commandKind{
	"order":     {packOrder, countLines},
	"text":      texts(128),
	"largeText": texts(16_384),
}

func texts(length int) commandKind {
	return commandKind{
		create: func(serial int64) []byte {
			text := bytes.Repeat([]byte("x"), length)
			strconv.AppendInt(text[:0], serial, 10)
			return text
		},
		sizeOf: func(text []byte) int { return len(text) },
	}
}

type order struct {
	Type     string
	ID       int64
	Customer string
	Lines    []orderLine
	At       int64
}

type orderLine struct {
	Sku          string
	Count, Cents int
}

var msgpack = &codec.MsgpackHandle{}

func packOrder(serial int64) []byte {
	var packed []byte
	check(codec.NewEncoderBytes(&packed, msgpack).Encode(&order{
		Type:     "place",
		ID:       serial,
		Customer: "customer-" + strconv.FormatInt(serial%1000, 10),
		Lines:    []orderLine{{"tea-green-100", 2, 450}, {"cup-white", 1, 900}},
		At:       1_800_000_000 + serial,
	}))
	return packed
}

func countLines(packed []byte) int {
	var unpacked order
	check(codec.NewDecoderBytes(packed, msgpack).Decode(&unpacked))
	return len(unpacked.Lines)
}
