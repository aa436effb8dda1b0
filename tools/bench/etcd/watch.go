// The watch workload. Each caller puts a key, and waits until every watcher has its event.
package main

import (
	"context"
	"flag"
	"fmt"
	"math/rand"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

var (
	watchers = flag.Int("watchers", 0, "watches of one prefix, each with its own connection; they are spread over the members")
	pids     = flag.String("pids", "", "comma-separated process IDs of all members, for their CPU time")
)

const (
	watchedPrefix  = "watched/"
	ticksPerSecond = 100
)

type delivery struct {
	sentAt time.Time
	left   int64
	done   chan struct{}
}

// Returns when all watches have started.
func openWatchers(urls []string, onEvent func(key string)) {
	for watcher := 0; watcher < *watchers; watcher++ {
		client := connect(urls[watcher%len(urls)])
		responses := client.Watch(context.Background(), watchedPrefix, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
		created := <-responses
		must(created.Err())
		go func() {
			for response := range responses {
				must(response.Err())
				for _, event := range response.Events {
					onEvent(string(event.Kv.Key))
				}
			}
		}()
	}
}

func serverSeconds() (seconds float64) {
	for _, pid := range strings.Split(*pids, ",") {
		stat, err := os.ReadFile("/proc/" + pid + "/stat")
		must(err)
		fields := strings.Fields(string(stat[strings.LastIndex(string(stat), ")")+1:]))
		for _, field := range fields[11:13] {
			ticks, err := strconv.Atoi(field)
			must(err)
			seconds += float64(ticks) / ticksPerSecond
		}
	}
	return seconds
}

// The percentiles are those of the deliveries, which last from the start of the put.
func measureWatchers(clients []*clientv3.Client, urls []string) measurement {
	var pending sync.Map
	var mutex sync.Mutex
	var latencies []time.Duration
	var puts int64
	isMeasuring := false
	openWatchers(urls, func(key string) {
		found, _ := pending.Load(key)
		put := found.(*delivery)
		mutex.Lock()
		if isMeasuring {
			latencies = append(latencies, time.Since(put.sentAt))
		}
		mutex.Unlock()
		if atomic.AddInt64(&put.left, -1) == 0 {
			pending.Delete(key)
			close(put.done)
		}
	})
	sample := func(after time.Duration, measuring bool) float64 {
		time.Sleep(after)
		mutex.Lock()
		defer mutex.Unlock()
		isMeasuring = measuring
		return serverSeconds()
	}
	used := make(chan float64)
	go func() {
		before := sample(*warmup, true)
		used <- sample(*duration, false) - before
	}()
	found := measure(clients, func(ctx context.Context, client *clientv3.Client, _ *rand.Rand) error {
		key := fmt.Sprintf("%s%d", watchedPrefix, atomic.AddInt64(&puts, 1))
		put := &delivery{time.Now(), int64(*watchers), make(chan struct{})}
		pending.Store(key, put)
		if err := write(ctx, client, key); err != nil {
			return err
		}
		<-put.done
		return nil
	})
	found.EventUs = <-used * 1e6 / float64(len(latencies))
	deliveries := summarize([][]time.Duration{latencies})
	found.P50Ms, found.P99Ms = deliveries.P50Ms, deliveries.P99Ms
	return found
}
