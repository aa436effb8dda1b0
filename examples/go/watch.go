package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"time"
)

type record struct {
	Key, Value string
	Version    int64
}

type event struct {
	Type string
	record
}

type watcher struct {
	gateway        *gateway
	prefix, cursor string
	settings       map[string]record
}

// watch keeps a copy of the settings under a prefix, and prints each change. Keys and values must be text.
func watch(g *gateway, prefix string) error {
	w := watcher{gateway: g, prefix: prefix}
	for {
		err := w.follow()
		log.Println("reconnecting:", err)
		if hasCode(err, "FLOTILLA_CURSOR_EXPIRED") {
			w.cursor = ""
		} else if !g.backOff(err) {
			return err
		}
	}
}

// follow reads one stream until it fails or stays silent.
func (w *watcher) follow() error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	silence := time.AfterFunc(timeout, cancel)
	defer silence.Stop()
	request := object{"prefix": w.prefix}
	if w.cursor != "" {
		request["cursor"] = w.cursor
	}
	stream, err := w.gateway.post(ctx, "watch", request)
	if err != nil {
		return err
	}
	defer stream.Close()
	for lines := json.NewDecoder(stream); ; silence.Reset(timeout) {
		var line struct {
			Events []event
			Cursor string
			Error  *apiError
		}
		if err := lines.Decode(&line); err != nil {
			return err
		}
		if line.Error != nil {
			return line.Error
		}
		if w.cursor == "" {
			// The watch has started, so it reports whatever the scan misses.
			if err := w.load(); err != nil {
				return err
			}
		}
		for _, change := range line.Events {
			w.apply(change)
		}
		w.cursor = line.Cursor
	}
}

func (w *watcher) load() error {
	settings := map[string]record{}
	for request := (object{}); request != nil; {
		var page struct {
			Records []record
			Next    object
		}
		request["prefix"] = w.prefix
		if err := w.gateway.call("scan", request, &page); err != nil {
			return err
		}
		for _, found := range page.Records {
			settings[found.Key] = found
		}
		request = page.Next
	}
	w.settings = settings
	fmt.Println("loaded", len(settings))
	return nil
}

func (w *watcher) apply(change event) {
	known, exists := w.settings[change.Key]
	switch {
	case known.Version >= change.Version: // The scan has already seen this change.
	case change.Type == "put":
		w.settings[change.Key] = change.record
		fmt.Println("put", change.Key, change.Value)
	case exists:
		delete(w.settings, change.Key)
		fmt.Println("delete", change.Key)
	}
}
