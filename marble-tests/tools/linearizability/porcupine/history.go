package main

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
)

// A value is the content of a key. The zero value stands for a missing key.
type value struct {
	exists bool
	text   string
}

// A field is a value that a line may leave out, which differs from null.
type field struct {
	isGiven bool
	value   value
}

func (f *field) UnmarshalJSON(data []byte) error {
	f.isGiven = true
	f.value.exists = string(data) != "null"
	return json.Unmarshal(data, &f.value.text)
}

// A line is one operation, as adapters/tools/testing/linearizability/history.ts describes it.
type line struct {
	Client                  any
	Op, Key, Outcome        string
	Value, Expected, Result field
	Call, Return            float64
}

func readHistory(path string) ([]line, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	decoder := json.NewDecoder(file)
	decoder.DisallowUnknownFields()
	var history []line
	for {
		var next line
		err := decoder.Decode(&next)
		if err == io.EOF {
			return history, nil
		}
		if err == nil {
			err = next.validate()
		}
		if err != nil {
			return nil, fmt.Errorf("%s, operation %d: %w", path, len(history)+1, err)
		}
		history = append(history, next)
	}
}

func (l line) validate() error {
	switch {
	case l.Op != "put" && l.Op != "get" && l.Op != "cas" && l.Op != "delete":
		return fmt.Errorf("invalid op %q", l.Op)
	case l.Outcome != "ok" && l.Outcome != "fail" && l.Outcome != "unknown":
		return fmt.Errorf("invalid outcome %q", l.Outcome)
	case l.Outcome != "unknown" && l.Return < l.Call:
		return fmt.Errorf("the return is before the call")
	}
	return nil
}
