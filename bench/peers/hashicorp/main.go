// One node of hashicorp/raft for the part `libraries`. The arguments are
// `LOG MAX_APPEND_ENTRIES COMMAND_KIND ID FOLDER ADDRESS…`, where LOG is bolt or wal. It answers
// the same lines as `serveRounds` in libraries/callers.ts.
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
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	raftbolt "github.com/hashicorp/raft-boltdb/v2"
	wal "github.com/hashicorp/raft-wal"
	"go.etcd.io/bbolt"
)

var ids = []string{"a", "b", "c"}

func main() {
	logKind, kind := os.Args[1], commandKinds[os.Args[3]]
	maxEntries, err := strconv.Atoi(os.Args[2])
	check(err)
	id, folder, addresses := os.Args[4], os.Args[5], os.Args[6:]
	state := &counter{sizeOf: kind.sizeOf}
	node := start(state, openLog(logKind, folder), maxEntries, id, folder, addresses)
	if id == ids[0] {
		bootstrap(node, addresses)
	}
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		if lines.Text() == "applied" {
			fmt.Println(state.size.Load())
			continue
		}
		var inFlight, ms int
		var maxCommands int64
		_, err := fmt.Sscan(lines.Text(), &inFlight, &ms, &maxCommands)
		check(err)
		round(node, kind, inFlight, time.Duration(ms)*time.Millisecond, maxCommands)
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

func start(state *counter, logs store, maxEntries int, id, folder string,
	addresses []string) *raft.Raft {
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(id)
	config.LogLevel = "off"
	config.NoLegacyTelemetry = true
	// The commands that wait share a write and a message.
	config.BatchApplyCh = true
	config.MaxAppendEntries = maxEntries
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
func round(node *raft.Raft, kind commandKind, inFlight int, length time.Duration,
	maxCommands int64) {
	times := make([][]time.Duration, inFlight)
	var serials atomic.Int64
	var callers sync.WaitGroup
	begin := time.Now()
	for caller := range inFlight {
		callers.Go(func() {
			for sent := begin; sent.Sub(begin) < length; {
				serial := serials.Add(1)
				if serial > maxCommands {
					return
				}
				check(node.Apply(kind.create(serial), 0).Error())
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

// Sums the sizes of all commands. As a BatchingFSM, it gets many entries in one call.
type counter struct {
	size   atomic.Int64
	sizeOf func(command []byte) int
}

func (state *counter) Apply(entry *raft.Log) any {
	return state.size.Add(int64(state.sizeOf(entry.Data)))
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
	return snapshot(state.size.Load()), nil
}

func (state *counter) Restore(from io.ReadCloser) error {
	var size int64
	_, err := fmt.Fscan(from, &size)
	state.size.Store(size)
	return err
}

type snapshot int64

func (size snapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := fmt.Fprint(sink, int64(size)); err != nil {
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
