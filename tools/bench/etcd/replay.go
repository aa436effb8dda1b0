// Sends the requests of a YCSB trace to etcd, by the same rules as ycsb/replay.ts. ycsb/trace.ts describes the fields.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand"
	"os"
	"sync"
	"sync/atomic"

	"go.etcd.io/etcd/clientv3"
)

type request struct {
	Kind   string
	Record int
	Limit  int
	To     string
}

type replay struct {
	Suffix   string
	Requests []request

	sent       int64
	nextInsert int64
	// All records below this number exist. Inserts complete in any order.
	readable     int64
	mutex        sync.Mutex
	acknowledged map[int64]bool
}

func recordKey(record int) string { return fmt.Sprintf("user%010d", uint32(record)*0x9e3779b9) }

func readTrace(path string) *replay {
	text, err := os.ReadFile(path)
	must(err)
	r := &replay{nextInsert: int64(*keys), readable: int64(*keys), acknowledged: map[int64]bool{}}
	must(json.Unmarshal(text, r))
	return r
}

func (r *replay) next(ctx context.Context, client *clientv3.Client, _ *rand.Rand) error {
	next := r.Requests[int(atomic.AddInt64(&r.sent, 1)-1)%len(r.Requests)]
	switch next.Kind {
	case "read":
		return read(ctx, client, 1, r.key(next.Record))
	case "readLatest":
		return read(ctx, client, 1, r.key(int(atomic.LoadInt64(&r.readable))-1-next.Record))
	case "update":
		return write(ctx, client, r.key(next.Record))
	case "insert":
		return r.insert(ctx, client)
	case "scan":
		return read(ctx, client, next.Limit, r.key(next.Record), clientv3.WithRange(next.To), clientv3.WithLimit(int64(next.Limit)))
	case "readModifyWrite":
		if err := read(ctx, client, 1, r.key(next.Record)); err != nil {
			return err
		}
		return write(ctx, client, r.key(next.Record))
	}
	return fmt.Errorf("-trace: the request kind %q is unknown", next.Kind)
}

func (r *replay) key(record int) string {
	if record < *keys {
		return recordKey(record)
	}
	return recordKey(record) + r.Suffix
}

func (r *replay) insert(ctx context.Context, client *clientv3.Client) error {
	record := atomic.AddInt64(&r.nextInsert, 1) - 1
	if err := write(ctx, client, r.key(int(record))); err != nil {
		return err
	}
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.acknowledged[record] = true
	for r.acknowledged[r.readable] {
		delete(r.acknowledged, r.readable)
		atomic.AddInt64(&r.readable, 1)
	}
	return nil
}
