// One node of a hashicorp/raft cluster, with its log in BoltDB and its state in a map.
// The node that becomes the leader measures as node.ts does, and prints one JSON object.
package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand"
	"os"
	"path/filepath"
	"sort"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb"
)

var (
	listen   = flag.String("listen", "", "address of this node")
	peers    = flag.String("peers", "", "comma-separated addresses of all nodes")
	data     = flag.String("data", "", "data directory")
	callers  = flag.Int("callers", 512, "concurrent proposals")
	keys     = flag.Int("keys", 100000, "number of 16-byte keys")
	bytes    = flag.Int("bytes", 128, "bytes per value")
	warmup   = flag.Float64("warmup", 1, "seconds before each measurement")
	duration = flag.Float64("seconds", 3, "duration of each measurement")
)

const (
	keyBytes = 16
	// The largest value that hashicorp/raft accepts. The default of 64 would limit each sync to 64 entries.
	batchEntries = 1024
	// As in Consul.
	cachedEntries = 512
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

type machine map[string][]byte

func (state machine) Apply(entry *raft.Log) interface{} {
	state[string(entry.Data[:keyBytes])] = entry.Data[keyBytes:]
	return nil
}

// A run ends before the first snapshot, which is due after two minutes.
func (machine) Snapshot() (raft.FSMSnapshot, error) { return nil, fmt.Errorf("no snapshots") }
func (machine) Restore(io.ReadCloser) error         { return fmt.Errorf("no snapshots") }

type measurement struct {
	OpsPerSecond float64 `json:"opsPerSecond"`
	P50Ms        float64 `json:"p50Ms"`
}

func measure(node *raft.Raft, callers int) measurement {
	begin := time.Now().Add(time.Duration(*warmup * float64(time.Second)))
	end := begin.Add(time.Duration(*duration * float64(time.Second)))
	own := make([][]float64, callers)
	var group sync.WaitGroup
	for caller := range own {
		group.Add(1)
		go func(caller int) {
			defer group.Done()
			random := rand.New(rand.NewSource(int64(caller)))
			for {
				started := time.Now()
				command := make([]byte, keyBytes+*bytes)
				copy(command, fmt.Sprintf("bench-%010d", random.Intn(*keys)))
				random.Read(command[keyBytes:])
				check(node.Apply(command, 0).Error())
				now := time.Now()
				if now.After(end) {
					return
				}
				if now.After(begin) {
					own[caller] = append(own[caller], now.Sub(started).Seconds()*1000)
				}
			}
		}(caller)
	}
	group.Wait()
	var all []float64
	for _, latencies := range own {
		all = append(all, latencies...)
	}
	if len(all) == 0 {
		log.Fatal("no proposal completed")
	}
	sort.Float64s(all)
	return measurement{float64(len(all)) / *duration, all[len(all)/2]}
}

func main() {
	flag.Parse()
	config := raft.DefaultConfig()
	config.LocalID = raft.ServerID(*listen)
	config.LogLevel = "ERROR"
	config.MaxAppendEntries = batchEntries
	store, err := raftboltdb.NewBoltStore(filepath.Join(*data, "raft.db"))
	check(err)
	logs, err := raft.NewLogCache(cachedEntries, store)
	check(err)
	transport, err := raft.NewTCPTransport(*listen, nil, 3, 10*time.Second, os.Stderr)
	check(err)
	snapshots := raft.NewDiscardSnapshotStore()
	var members raft.Configuration
	for _, peer := range strings.Split(*peers, ",") {
		members.Servers = append(members.Servers, raft.Server{ID: raft.ServerID(peer), Address: raft.ServerAddress(peer)})
	}
	check(raft.BootstrapCluster(config, logs, store, snapshots, transport, members))
	node, err := raft.NewRaft(config, machine{}, logs, store, snapshots, transport)
	check(err)
	for !<-node.LeaderCh() {
	}
	many := measure(node, *callers)
	check(json.NewEncoder(os.Stdout).Encode(map[string]interface{}{"event": "measured", "many": many, "one": measure(node, 1)}))
	select {}
}
