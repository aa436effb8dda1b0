// Idle clients, each with a watch or a lease.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"time"

	"go.etcd.io/etcd/clientv3"
)

var leases = flag.Int("leases", 0, "leases that hold keeps alive, each with its own key and connection")

const leaseSeconds = 10

// Keeps the watches and leases open until the end of the input. The renewals are spread evenly over time.
func hold(urls []string) {
	ctx := context.Background()
	openWatchers(urls, func(string) {})
	for at := 0; at < *leases; at++ {
		client := connect(urls[at%len(urls)])
		lease, err := client.Grant(ctx, leaseSeconds)
		must(err)
		_, err = client.Put(ctx, fmt.Sprintf("lease/%d", at), "held", clientv3.WithLease(lease.ID))
		must(err)
		renewals, err := client.KeepAlive(ctx, lease.ID)
		must(err)
		go func() {
			for range renewals {
			}
			must(fmt.Errorf("lease %x was lost", lease.ID))
		}()
		time.Sleep(leaseSeconds * time.Second / 3 / time.Duration(*leases))
	}
	fmt.Println("ready")
	io.Copy(io.Discard, os.Stdin)
	os.Exit(0)
}
