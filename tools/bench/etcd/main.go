// Runs a closed loop against the leader of an etcd cluster and prints one JSON object.
// The keys and workloads are those of `flotilla bench`, except for ycsb.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"math"
	"math/rand"
	"os"
	"sort"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

var (
	endpoints   = flag.String("endpoints", "", "comma-separated client URLs of all members")
	workload    = flag.String("workload", "put", "put, get, scan, txn, lock, watch or, for fill, ycsb")
	action      = flag.String("action", "measure", "fill writes the keys of the workload, warm runs -operations, measure runs them and then for -duration, compact frees unused space, hold keeps -watchers and -leases open, and serve runs the jobs on standard input")
	operations  = flag.Int64("operations", 0, "operations of the warm-up")
	callers     = flag.Int("callers", 128, "concurrent operations")
	connections = flag.Int("connections", 1, "clients that the callers are divided among, each with its own TCP connection")
	scanDigits  = flag.Int("scan-digits", 2, "a scan reads the keys that differ only in this many last digits")
	keys        = flag.Int("keys", 100000, "number of 16-byte keys")
	valueSize   = flag.Int("value-size", 128, "bytes per value")
	warmup      = flag.Duration("warmup", time.Second, "time before the measurement")
	duration    = flag.Duration("duration", 3*time.Second, "duration of the measurement")
)

const (
	// etcd's default limit on the operations of a transaction.
	preloadBatch   = 128
	preloadWriters = 4
	setupTimeout   = 5 * time.Minute
)

type operation func(ctx context.Context, client *clientv3.Client, random *rand.Rand) error

type measurement struct {
	OpsPerSecond float64 `json:"opsPerSecond"`
	P50Ms        float64 `json:"p50Ms"`
	P99Ms        float64 `json:"p99Ms"`
	MaxMs        float64 `json:"maxMs"`
	// Share of the callers that completed an operation during the measurement.
	Served float64 `json:"served"`
	// CPU time of all members per delivered event.
	EventUs float64 `json:"eventUs,omitempty"`
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func plainKey(number int) string   { return fmt.Sprintf("bench-%010d", number) }
func accountKey(number int) string { return fmt.Sprintf("bench-t%09d", number) }

func connect(urls ...string) *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{Endpoints: urls})
	must(err)
	return client
}

// A follower would add a hop to each request.
func findLeader(ctx context.Context, urls []string) string {
	client := connect(urls...)
	defer client.Close()
	for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
		for _, url := range urls {
			status, err := client.Status(ctx, url)
			if err == nil && status.Leader == status.Header.MemberId {
				return url
			}
		}
	}
	log.Fatalf("none of %v became the leader within %v", urls, setupTimeout)
	return ""
}

func preload(client *clientv3.Client, key func(int) string, value func() string) {
	var group sync.WaitGroup
	for writer := 0; writer < preloadWriters; writer++ {
		group.Add(1)
		go func(first int) {
			defer group.Done()
			for ; first < *keys; first += preloadWriters * preloadBatch {
				var puts []clientv3.Op
				for number := first; number < first+preloadBatch && number < *keys; number++ {
					puts = append(puts, clientv3.OpPut(key(number), value()))
				}
				_, err := client.Txn(context.Background()).Then(puts...).Commit()
				must(err)
			}
		}(writer * preloadBatch)
	}
	group.Wait()
}

// Takes one request for both reads and one per attempt: a failed attempt returns the current records.
func transfer(ctx context.Context, client *clientv3.Client, from, to string) error {
	reads := []clientv3.Op{clientv3.OpGet(from), clientv3.OpGet(to)}
	response, err := client.Txn(ctx).Then(reads...).Commit()
	for err == nil {
		var unchanged []clientv3.Cmp
		var writes []clientv3.Op
		for at, amount := range []int{-1, 1} {
			record := response.Responses[at].GetResponseRange().Kvs[0]
			balance, err := strconv.Atoi(string(record.Value))
			must(err)
			key := string(record.Key)
			unchanged = append(unchanged, clientv3.Compare(clientv3.ModRevision(key), "=", record.ModRevision))
			writes = append(writes, clientv3.OpPut(key, strconv.Itoa(balance+amount)))
		}
		response, err = client.Txn(ctx).If(unchanged...).Then(writes...).Else(reads...).Commit()
		if err == nil && response.Succeeded {
			break
		}
	}
	return err
}

func read(ctx context.Context, client *clientv3.Client, records int, key string, options ...clientv3.OpOption) error {
	response, err := client.Get(ctx, key, options...)
	if err == nil && len(response.Kvs) != records {
		return fmt.Errorf("%s: read %d records instead of %d: run -action=fill first", key, len(response.Kvs), records)
	}
	return err
}

func write(ctx context.Context, client *clientv3.Client, key string) error {
	_, err := client.Put(ctx, key, randomValue())
	return err
}

func randomValue() string { return randomBytes(*valueSize) }

func randomBytes(size int) string {
	bytes := make([]byte, size)
	rand.Read(bytes)
	return string(bytes)
}

func prepare(client *clientv3.Client) (operation, error) {
	switch *workload {
	case "put":
		return func(ctx context.Context, client *clientv3.Client, random *rand.Rand) error {
			return write(ctx, client, plainKey(random.Intn(*keys)))
		}, nil
	case "get":
		return func(ctx context.Context, client *clientv3.Client, random *rand.Rand) error {
			return read(ctx, client, 1, plainKey(random.Intn(*keys)))
		}, nil
	case "scan":
		return func(ctx context.Context, client *clientv3.Client, random *rand.Rand) error {
			key := plainKey(random.Intn(*keys))
			return read(ctx, client, int(math.Pow10(*scanDigits)), key[:len(key)-*scanDigits], clientv3.WithPrefix())
		}, nil
	case "txn":
		if *keys < 2 {
			return nil, errors.New("-keys: a transfer needs at least 2")
		}
		return func(ctx context.Context, client *clientv3.Client, random *rand.Rand) error {
			from := random.Intn(*keys)
			to := (from + 1 + random.Intn(*keys-1)) % *keys
			return transfer(ctx, client, accountKey(from), accountKey(to))
		}, nil
	case "lock":
		// Mutexes of one session do not exclude each other, so each caller takes its own. Sessions are not timed.
		mutexes := make(chan *concurrency.Mutex, *callers)
		for len(mutexes) < *callers {
			session, err := concurrency.NewSession(client)
			must(err)
			mutexes <- concurrency.NewMutex(session, "bench-lock")
		}
		return func(ctx context.Context, _ *clientv3.Client, _ *rand.Rand) error {
			mutex := <-mutexes
			defer func() { mutexes <- mutex }()
			if err := mutex.Lock(ctx); err != nil {
				return err
			}
			return mutex.Unlock(ctx)
		}, nil
	}
	return nil, fmt.Errorf("-workload: %q is unknown: use put, get, scan, txn or lock", *workload)
}

func fill(client *clientv3.Client) {
	switch *workload {
	case "lock", "watch":
	case "txn":
		preload(client, accountKey, func() string { return "0" })
	case "ycsb":
		preload(client, recordKey, randomValue)
	default:
		preload(client, plainKey, randomValue)
	}
}

// Discards old revisions, and rewrites the database of each member.
func compact(client *clientv3.Client, urls []string) {
	ctx := context.Background()
	response, err := client.Get(ctx, plainKey(0))
	must(err)
	_, err = client.Compact(ctx, response.Header.Revision, clientv3.WithCompactPhysical())
	must(err)
	for _, url := range urls {
		_, err = client.Defragment(ctx, url)
		must(err)
	}
}

// Waits until every member has applied the log. A restarted member first rebuilds its index.
func awaitMembers(urls []string) {
	ctx, cancel := context.WithTimeout(context.Background(), setupTimeout)
	defer cancel()
	for _, url := range urls {
		member := connect(url)
		_, err := member.Get(ctx, plainKey(0))
		must(err)
		member.Close()
	}
}

func inEachCaller(loop func(caller int, random *rand.Rand)) {
	seed := time.Now().UnixNano()
	var group sync.WaitGroup
	for caller := 0; caller < *callers; caller++ {
		group.Add(1)
		go func(caller int) {
			defer group.Done()
			loop(caller, rand.New(rand.NewSource(seed+int64(caller))))
		}(caller)
	}
	group.Wait()
}

func warm(clients []*clientv3.Client, run operation) {
	left := *operations
	inEachCaller(func(caller int, random *rand.Rand) {
		for atomic.AddInt64(&left, -1) >= 0 {
			must(run(context.Background(), clients[caller%len(clients)], random))
		}
	})
}

// Counts the operations that complete during the measurement. Any error ends the program.
func measure(clients []*clientv3.Client, run operation) measurement {
	begin := time.Now().Add(*warmup)
	// Not a deadline, which the server would enforce too, and possibly first.
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	time.AfterFunc(*warmup+*duration, cancel)
	byCaller := make([][]time.Duration, *callers)
	inEachCaller(func(caller int, random *rand.Rand) {
		for {
			started := time.Now()
			err := run(ctx, clients[caller%len(clients)], random)
			if ctx.Err() != nil {
				return
			}
			must(err)
			if ended := time.Now(); ended.After(begin) {
				byCaller[caller] = append(byCaller[caller], ended.Sub(started))
			}
		}
	})
	return summarize(byCaller)
}

func summarize(byCaller [][]time.Duration) measurement {
	var all []time.Duration
	served := 0
	for _, latencies := range byCaller {
		all = append(all, latencies...)
		if len(latencies) > 0 {
			served++
		}
	}
	if len(all) == 0 {
		log.Fatal("no operation completed: use a longer -duration")
	}
	sort.Slice(all, func(left, right int) bool { return all[left] < all[right] })
	percentileMs := func(percent int) float64 { return all[len(all)*percent/100].Seconds() * 1000 }
	return measurement{
		OpsPerSecond: float64(len(all)) / duration.Seconds(),
		P50Ms:        percentileMs(50),
		P99Ms:        percentileMs(99),
		MaxMs:        all[len(all)-1].Seconds() * 1000,
		Served:       float64(served) / float64(len(byCaller)),
	}
}

func main() {
	flag.Parse()
	if *endpoints == "" || *callers < 1 || *connections < 1 || *keys < 1 || *valueSize < 0 {
		log.Fatal("-endpoints is required, -callers, -connections and -keys must be positive, and -value-size not negative")
	}
	ctx, cancel := context.WithTimeout(context.Background(), setupTimeout)
	defer cancel()
	urls := strings.Split(*endpoints, ",")
	leader := findLeader(ctx, urls)
	clients := make([]*clientv3.Client, *connections)
	for at := range clients {
		clients[at] = connect(leader)
		defer clients[at].Close()
	}
	switch *action {
	case "fill":
		fill(clients[0])
		awaitMembers(urls)
	case "compact":
		compact(clients[0], urls)
	case "hold":
		hold(urls)
	case "serve":
		awaitMembers(urls)
		serve(clients)
	case "warm", "measure":
		awaitMembers(urls)
		if *workload == "watch" {
			must(json.NewEncoder(os.Stdout).Encode(measureWatchers(clients, urls)))
			return
		}
		run, err := prepare(clients[0])
		must(err)
		warm(clients, run)
		if *action == "measure" {
			must(json.NewEncoder(os.Stdout).Encode(measure(clients, run)))
		}
	default:
		log.Fatalf("-action: %q is unknown: use fill, compact, hold, serve, warm or measure", *action)
	}
}
