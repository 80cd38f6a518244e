// One node of hashicorp/raft for the part `libraries`. The arguments are `LOG ID FOLDER ADDRESS…`,
// where LOG is bolt or wal. It answers the same lines as `serveRounds` in libraries/callers.ts.
//
// It has each setting that the documentation of these modules names for speed, except those that
// skip a sync. MaxRPCsInFlight keeps its default, which that documentation recommends.
package main

import (
	"bufio"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	raftbolt "github.com/hashicorp/raft-boltdb/v2"
	wal "github.com/hashicorp/raft-wal"
	"go.etcd.io/bbolt"
)

const commandBytes = 128

var ids = []string{"a", "b", "c"}

func main() {
	kind, id, folder, addresses := os.Args[1], os.Args[2], os.Args[3], os.Args[4:]
	state := &counter{}
	node := start(state, openLog(kind, folder), id, folder, addresses)
	if id == ids[0] {
		bootstrap(node, addresses)
	}
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		if lines.Text() == "applied" {
			fmt.Println(state.bytes.Load())
			continue
		}
		var inFlight, ms int
		_, err := fmt.Sscan(lines.Text(), &inFlight, &ms)
		check(err)
		round(node, inFlight, time.Duration(ms)*time.Millisecond)
	}
}

type store interface {
	raft.LogStore
	raft.StableStore
}

func openLog(kind, folder string) store {
	if kind == "wal" {
		opened, err := wal.Open(folder)
		check(err)
		return opened
	}
	opened, err := raftbolt.New(raftbolt.Options{
		Path: filepath.Join(folder, "log"),
		// BoltDB then builds its list of free pages at the start, and writes it with no commit.
		BoltOptions: &bbolt.Options{NoFreelistSync: true, FreelistType: bbolt.FreelistMapType},
	})
	check(err)
	return opened
}

func start(state *counter, logs store, id, folder string, addresses []string) *raft.Raft {
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(id)
	config.LogLevel = "off"
	config.NoLegacyTelemetry = true
	// The commands that wait share a write and a message, up to the most that the library allows.
	config.BatchApplyCh = true
	config.MaxAppendEntries = 1024
	// The leader sends entries from this cache, and does not read them from its disk.
	cache, err := raft.NewLogCache(4096, logs)
	check(err)
	snapshots, err := raft.NewFileSnapshotStore(folder, 1, io.Discard)
	check(err)
	address := addresses[slices.Index(ids, id)]
	transport, err := raft.NewTCPTransport(address, nil, 3, 10*time.Second, io.Discard)
	check(err)
	node, err := raft.NewRaft(config, state, cache, logs, snapshots, transport)
	check(err)
	return node
}

// Only this node knows the members, so it wins the first election.
func bootstrap(node *raft.Raft, addresses []string) {
	var members raft.Configuration
	for at, id := range ids {
		server := raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(addresses[at])}
		members.Servers = append(members.Servers, server)
	}
	check(node.BootstrapCluster(members).Error())
	for isLeader := range node.LeaderCh() {
		if isLeader {
			return
		}
	}
}

// Prints the commands, the milliseconds and the p99 of the round.
func round(node *raft.Raft, inFlight int, length time.Duration) {
	times := make([][]time.Duration, inFlight)
	var callers sync.WaitGroup
	begin := time.Now()
	for caller := range inFlight {
		callers.Go(func() {
			for sent := begin; sent.Sub(begin) < length; {
				check(node.Apply(make([]byte, commandBytes), 0).Error())
				now := time.Now()
				times[caller] = append(times[caller], now.Sub(sent))
				sent = now
			}
		})
	}
	callers.Wait()
	elapsed := time.Since(begin)
	all := slices.Concat(times...)
	slices.Sort(all)
	p99 := all[(len(all)-1)*99/100]
	fmt.Printf("%d %.3f %.3f\n", len(all), elapsed.Seconds()*1000, p99.Seconds()*1000)
}

// Counts the bytes of all commands. As a BatchingFSM, it gets many entries in one call.
type counter struct{ bytes atomic.Int64 }

func (state *counter) Apply(entry *raft.Log) any {
	return state.bytes.Add(int64(len(entry.Data)))
}

func (state *counter) ApplyBatch(entries []*raft.Log) []any {
	results := make([]any, len(entries))
	for at, entry := range entries {
		if entry.Type == raft.LogCommand {
			results[at] = state.Apply(entry)
		}
	}
	return results
}

func (state *counter) Snapshot() (raft.FSMSnapshot, error) {
	return snapshot(state.bytes.Load()), nil
}

func (state *counter) Restore(from io.ReadCloser) error {
	var bytes int64
	_, err := fmt.Fscan(from, &bytes)
	state.bytes.Store(bytes)
	return err
}

type snapshot int64

func (bytes snapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := fmt.Fprint(sink, int64(bytes)); err != nil {
		return err
	}
	return sink.Close()
}

func (snapshot) Release() {}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
