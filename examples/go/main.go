// Examples of Flotilla's HTTP API that use only the standard library.
package main

import (
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
)

func run(args []string) error {
	gateway := newGateway()
	switch {
	case len(args) == 2 && args[0] == "watch":
		return watch(gateway, args[1])
	case len(args) == 3 && args[0] == "leader":
		return lead(gateway, args[1], args[2])
	case len(args) == 5 && args[0] == "transfer":
		amount, err := strconv.ParseUint(args[4], 10, 63)
		if err != nil {
			return err
		}
		outcome, err := transfer(gateway, args[1], args[2], args[3], int64(amount))
		if err == nil {
			fmt.Println(outcome)
		}
		return err
	}
	return errors.New("usage: watch PREFIX | leader ELECTION NAME | transfer ID FROM TO AMOUNT")
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		log.Fatal(err)
	}
}
