package main

import (
	"math/bits"
	"runtime"
	"sync"
	"time"

	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/controller-runtime/pkg/controller/priorityqueue"
)

// This file runs the workloads of ../examples/compare.rs on the queues in Go.

// item has the size of a UID.
type item [2]uint64

type queue = workqueue.TypedRateLimitingInterface[item]

// row is one line of the table.
type row struct {
	workload       string
	workers, items int
}

// rounds repeats a small workload, so that it takes long enough to be measured.
func (r row) rounds() int {
	return max(1, 300_000/r.items)
}

func numbered(number int) item {
	const high, low = 0x9e3779b97f4a7c15, 0xf39cc0605cedc835
	factor := uint64(number) + 1
	carry, product := bits.Mul64(factor, low)
	return item{product, carry + factor*high}
}

// A queue with a name records metrics. controller-runtime registers its provider for both queues.
func newClientGoQueue() queue {
	config := workqueue.TypedRateLimitingQueueConfig[item]{Name: "client-go"}
	return workqueue.NewTypedRateLimitingQueueWithConfig(workqueue.DefaultTypedControllerRateLimiter[item](), config)
}

func newPriorityQueue() queue {
	return priorityqueue.New[item]("controller-runtime")
}

func nanosPerItem(q queue, r row) float64 {
	// The garbage of the last measurement must not count for this one.
	runtime.GC()
	defer q.ShutDown()
	start := time.Now()
	for range r.rounds() {
		var workers sync.WaitGroup
		if r.workload != "stream" {
			fill(q, r)
		}
		for range r.workers {
			workers.Go(func() { work(q, r.items/r.workers) })
		}
		if r.workload == "stream" {
			fill(q, r)
		}
		workers.Wait()
	}
	return float64(time.Since(start).Nanoseconds()) / float64(r.items*r.rounds())
}

func fill(q queue, r row) {
	priorities := []int{-1, 0, 1}
	for number := range r.items {
		if r.workload == "priorities" {
			options := priorityqueue.AddOpts{Priority: &priorities[number%3]}
			q.(priorityqueue.PriorityQueue[item]).AddWithOpts(options, numbered(number))
		} else {
			q.Add(numbered(number))
		}
	}
}

func work(q queue, share int) {
	for range share {
		got, _ := q.Get()
		q.Forget(got)
		q.Done(got)
	}
}
