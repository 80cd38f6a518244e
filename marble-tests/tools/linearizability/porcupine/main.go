// Judges histories of a key-value store with porcupine, and prints one line of JSON for each file:
//
//	go run . [-timeout 5m] FILE...
//
// It shares no code with the checker in adapters/tools/testing/linearizability.
package main

import (
	"encoding/json"
	"flag"
	"log"
	"os"
	"runtime"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

// A history is linearizable if both lists of keys are empty.
type verdict struct {
	Operations int      `json:"operations"`
	Illegal    []string `json:"illegal"`
	Undecided  []string `json:"undecided"`
}

func main() {
	timeout := flag.Duration("timeout", time.Minute, "the time for each key")
	flag.Parse()
	go limitMemory()
	for _, path := range flag.Args() {
		history, err := readHistory(path)
		if err == nil {
			err = json.NewEncoder(os.Stdout).Encode(judge(history, *timeout))
		}
		if err != nil {
			log.Fatal(err)
		}
	}
}

// limitMemory ends the program above 4 GB, because porcupine keeps each state of its search.
func limitMemory() {
	var memory runtime.MemStats
	for range time.Tick(100 * time.Millisecond) {
		runtime.ReadMemStats(&memory)
		if memory.HeapAlloc > 4e9 {
			log.Fatal("undecided: the search needs more than 4 GB")
		}
	}
}

// judge checks one key at a time, because a store is linearizable if each key is.
func judge(history []line, timeout time.Duration) verdict {
	byKey := map[string][]line{}
	for _, each := range history {
		if each.isInformative() {
			byKey[each.Key] = append(byKey[each.Key], each)
		}
	}
	result := verdict{len(history), []string{}, []string{}}
	for key, lines := range byKey {
		switch porcupine.CheckOperationsTimeout(model, toOperations(lines), timeout) {
		case porcupine.Illegal:
			result.Illegal = append(result.Illegal, key)
		case porcupine.Unknown:
			result.Undecided = append(result.Undecided, key)
		}
	}
	slices.Sort(result.Illegal)
	slices.Sort(result.Undecided)
	return result
}

// toOperations replaces each time by its rank, because porcupine takes only whole numbers.
func toOperations(lines []line) (operations []porcupine.Operation) {
	var times []float64
	for _, each := range lines {
		times = append(times, each.Call, each.Return)
	}
	slices.Sort(times)
	rank := func(time float64) int64 {
		at, _ := slices.BinarySearch(times, time)
		return int64(at)
	}
	for _, each := range lines {
		call, end := rank(each.Call), rank(each.Return)
		if each.Outcome == "unknown" {
			// The model keeps the write pending from its call on.
			end = call
		}
		operations = append(operations, porcupine.Operation{Input: each, Call: call, Return: end})
	}
	return operations
}
