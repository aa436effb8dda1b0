// Implements the load generator protocol of slices/generator.ts. A workload is the path of a trace.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
)

type job struct {
	Workload   string
	Callers    int
	Seconds    float64
	Operations int64
}

type jobResult struct {
	Seconds     float64 `json:"seconds"`
	LatenciesUs []int64 `json:"latenciesUs"`
}

func (j job) run(clients []*clientv3.Client, trace *replay) (result jobResult) {
	begin := time.Now()
	end := begin.Add(time.Duration(j.Seconds * float64(time.Second)))
	finished := make(chan []int64)
	for _, client := range clients[:j.Callers] {
		go func(client *clientv3.Client) {
			var latencies []int64
			for started := time.Now(); atomic.AddInt64(&j.Operations, -1) >= 0 || started.Before(end); {
				must(trace.next(context.Background(), client))
				now := time.Now()
				latencies = append(latencies, now.Sub(started).Microseconds())
				started = now
			}
			finished <- latencies
		}(client)
	}
	for range clients[:j.Callers] {
		result.LatenciesUs = append(result.LatenciesUs, <-finished...)
	}
	result.Seconds = time.Since(begin).Seconds()
	return result
}

func serve(clients []*clientv3.Client) {
	// The clients would keep retrying after an interrupted run, so the end of the input also ends a running job.
	jobs := make(chan job)
	go func() {
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			var next job
			must(json.Unmarshal(lines.Bytes(), &next))
			jobs <- next
		}
		os.Exit(0)
	}()
	traces := map[string]*replay{}
	fmt.Println("ready")
	for next := range jobs {
		if traces[next.Workload] == nil {
			traces[next.Workload] = readTrace(next.Workload)
		}
		must(json.NewEncoder(os.Stdout).Encode(next.run(clients, traces[next.Workload])))
	}
}
