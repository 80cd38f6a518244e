// Runs the load of bench/cluster/load.ts on an etcd cluster, with etcd's own client. For each line
// `<work> <clients> <seconds> <keys> <bytes of a value>` of the standard input, it prints one line
// `<operations per second> <p50> <p99> <longest>`, in ms. The first argument is the address of a node.
package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand"
	"os"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// As in load.ts and requests.ts.
const (
	keyBytes          = 8
	blockKeys         = 100
	pacedPerSecond    = 300
	connectionsAtMost = 8
	warmUpShare       = 0.2
)

func main() {
	endpoint := os.Args[1]
	var connections []*clientv3.Client
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		var work string
		var count, keys, valueBytes int
		var seconds float64
		if _, err := fmt.Sscan(lines.Text(), &work, &count, &seconds, &keys, &valueBytes); err != nil {
			panic(err)
		}
		for len(connections) < min(count, connectionsAtMost) {
			connection, err := clientv3.New(clientv3.Config{
				Endpoints:   []string{endpoint},
				DialTimeout: 5 * time.Second,
			})
			if err != nil {
				panic(err)
			}
			connections = append(connections, connection)
		}
		measure(connections[:min(count, connectionsAtMost)], count, work, seconds, keys, string(make([]byte, valueBytes)))
	}
}

// The clients share the connections.
func measure(connections []*clientv3.Client, count int, work string, seconds float64, keys int, value string) {
	begin := time.Now()
	from := begin.Add(time.Duration(seconds * warmUpShare * float64(time.Second)))
	until := begin.Add(time.Duration(seconds * float64(time.Second)))
	if work == "paced" {
		// Each put has a client of its own, which waits until the put is due.
		count, from = int(seconds*pacedPerSecond), begin
	}
	all := make([][]time.Duration, count)
	isFill := work == "fill" || work == "fillBlocks"
	var sent atomic.Int64
	var group sync.WaitGroup
	for at := range count {
		client := connections[at%len(connections)]
		group.Add(1)
		go func() {
			defer group.Done()
			if work == "paced" {
				due := begin.Add(time.Duration(at) * time.Second / pacedPerSecond)
				time.Sleep(time.Until(due))
				ask(client, work, rand.Intn(keys), value, keys)
				all[at] = append(all[at], time.Since(due))
				return
			}
			for {
				asked, key := time.Now(), rand.Intn(keys)
				if isFill {
					key = int(sent.Add(1)) - 1
				}
				if key >= keys || (!isFill && !asked.Before(until)) {
					return
				}
				if work == "increment" {
					// It counts by its end, because its conflicts can last for most of a round.
					if increment(client, keyName(key), value, until) && time.Now().After(from) {
						all[at] = append(all[at], time.Since(asked))
					}
					continue
				}
				ask(client, work, key, value, keys)
				if !asked.Before(from) {
					all[at] = append(all[at], time.Since(asked))
				}
			}
		}()
	}
	group.Wait()
	elapsed := time.Since(from)
	var latencies []time.Duration
	for _, each := range all {
		latencies = append(latencies, each...)
	}
	if len(latencies) == 0 {
		panic("nothing was answered in time")
	}
	sort.Slice(latencies, func(a, b int) bool { return latencies[a] < latencies[b] })
	quantile := func(share float64) float64 {
		place := int(share * float64(len(latencies)-1))
		return float64(latencies[place].Nanoseconds()) / 1e6
	}
	perSecond := float64(len(latencies)) / elapsed.Seconds()
	fmt.Printf("%.1f %.4f %.4f %.4f\n", perSecond, quantile(0.5), quantile(0.99), quantile(1))
}

func keyName(number int) string {
	key := make([]byte, keyBytes)
	binary.BigEndian.PutUint32(key[keyBytes-4:], uint32(number))
	return string(key)
}

func must[T any](answer T, err error) T {
	if err != nil {
		panic(err)
	}
	return answer
}

// Compares and swaps until it succeeds, or the time is over. A conflict returns the newer record.
func increment(client *clientv3.Client, key string, initial string, until time.Time) bool {
	ctx := context.Background()
	found := must(client.Get(ctx, key)).Kvs
	for time.Now().Before(until) {
		record, revision := []byte(initial), int64(0)
		if len(found) > 0 {
			record, revision = found[0].Value, found[0].ModRevision
		}
		binary.BigEndian.PutUint64(record, binary.BigEndian.Uint64(record)+1)
		answer := must(client.Txn(ctx).
			If(clientv3.Compare(clientv3.ModRevision(key), "=", revision)).
			Then(clientv3.OpPut(key, string(record))).
			Else(clientv3.OpGet(key)).
			Commit())
		if answer.Succeeded {
			return true
		}
		found = answer.Responses[0].GetResponseRange().Kvs
	}
	return false
}

// Reads are linearizable by default.
func ask(client *clientv3.Client, work string, number int, value string, keys int) {
	ctx := context.Background()
	switch work {
	case "put", "fill", "paced":
		must(client.Put(ctx, keyName(number), value))
	case "get":
		must(client.Get(ctx, keyName(number)))
	case "fillBlocks":
		var puts []clientv3.Op
		for at := range blockKeys {
			puts = append(puts, clientv3.OpPut(keyName(number*blockKeys+at), value))
		}
		must(client.Txn(ctx).Then(puts...).Commit())
	case "transaction":
		var checks []clientv3.Cmp
		var puts []clientv3.Op
		for _, key := range []string{keyName(number), keyName((number + keys/2) % keys)} {
			checks = append(checks, clientv3.Compare(clientv3.Value(key), "=", value))
			puts = append(puts, clientv3.OpPut(key, value))
		}
		if !must(client.Txn(ctx).If(checks...).Then(puts...).Commit()).Succeeded {
			panic("a check has failed: fill the store first")
		}
	case "list":
		first := number - number%blockKeys
		end := clientv3.WithRange(keyName(first + blockKeys))
		if len(must(client.Get(ctx, keyName(first), end)).Kvs) != blockKeys {
			panic("keys are missing: fill the store first")
		}
	default:
		panic("unknown work " + work)
	}
}
