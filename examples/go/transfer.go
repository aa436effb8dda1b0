package main

import (
	"fmt"
	"log"
)

// transfer moves an amount between two counters at most once. It returns "applied" or "not-applied", and either
// answer is final. After a crash, call it again with the same ID.
func transfer(g *gateway, id, source, target string, amount int64) (string, error) {
	writes := []object{
		{"type": "increment", "key": source, "by": fmt.Sprint(-amount), "min": 0},
		{"type": "increment", "key": target, "by": fmt.Sprint(amount)},
	}
	err := g.call("atomic", object{"requestId": id, "writes": writes}, &object{})
	if err == nil {
		return "applied", nil
	}
	if hasCode(err, "FLOTILLA_REQUEST_ID_REUSED") {
		return "", err // The outcome would be that of another transfer.
	}
	log.Println(err)
	// Even after a refusal, a delayed earlier attempt could still be applied.
	var settled struct{ Outcome string }
	err = g.call("settle", object{"requestId": id}, &settled)
	return settled.Outcome, err
}
