// Prints the table of speeds in gc-queue's README. The argument is the program that ../examples/compare.rs builds.
package main

import (
	"fmt"
	"log"
	"os"
	"os/exec"
	"strconv"
	"strings"
)

var rows = []row{
	{"backlog", 1, 1_000}, {"backlog", 8, 1_000}, {"backlog", 1, 1_000_000}, {"backlog", 8, 1_000_000},
	{"stream", 1, 1_000}, {"stream", 8, 1_000}, {"stream", 1, 1_000_000}, {"stream", 8, 1_000_000},
	{"priorities", 8, 1_000}, {"priorities", 8, 1_000_000},
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: compare PROGRAM, where PROGRAM is gc-queue's example compare")
	}
	fmt.Println("| Nanoseconds per item | Items | Workers | gc-queue | client-go | controller-runtime |")
	fmt.Println("|---|--:|--:|--:|--:|--:|")
	for _, r := range rows {
		command := exec.Command(os.Args[1], r.workload, strconv.Itoa(r.workers), strconv.Itoa(r.items), strconv.Itoa(r.rounds()))
		command.Stderr = os.Stderr
		ours, err := command.Output()
		if err != nil {
			log.Fatalf("%s: %v", os.Args[1], err)
		}
		clientGo := "none"
		if r.workload != "priorities" {
			clientGo = fmt.Sprintf("%.0f", nanosPerItem(newClientGoQueue(), r))
		}
		controllerRuntime := nanosPerItem(newPriorityQueue(), r)
		fmt.Printf("| %s | %d | %d | %s | %s | %.0f |\n",
			r.workload, r.items, r.workers, strings.TrimSpace(string(ours)), clientGo, controllerRuntime)
	}
}
