package main

import (
	"encoding/json"
	"fmt"
	"log"
	"time"
)

const ttl = "10s"

type grant struct {
	Token int64
	Check json.RawMessage
}

func campaign(g *gateway, election, name string) (held grant, err error) {
	for {
		err = g.callOnce("lock", object{"election": election, "value": name, "ttl": ttl, "wait": "20s"}, &held)
		if err == nil || !g.backOff(err) {
			return held, err
		}
		log.Println("waiting:", err)
	}
}

// lead becomes the leader, and writes ELECTION/owner once a second until it is deposed.
func lead(g *gateway, election, name string) error {
	held, err := campaign(g, election, name)
	if err != nil {
		return err
	}
	// If this fails, the leadership expires.
	defer g.call("unlock", object{"election": election, "token": held.Token}, &object{})
	write := object{"type": "put", "key": election + "/owner", "value": name}
	for ; ; time.Sleep(time.Second) {
		// The check refuses the write of a former leader, however long this process was paused.
		err := g.call("atomic", object{"checks": []any{held.Check}, "writes": []any{write}}, &object{})
		if err == nil {
			fmt.Println("wrote with token", held.Token)
			err = g.call("renew", object{"election": election, "token": held.Token, "ttl": ttl}, &object{})
		}
		if hasCode(err, "FLOTILLA_CONFLICT") || hasCode(err, "FLOTILLA_LEASE_LOST") {
			fmt.Println("deposed")
			return nil
		}
		if err != nil {
			return err
		}
	}
}
