// Measures the locks of etcd's Go client.
//
//	go-locks cycles ENDPOINT WORKERS RATE TASK_MS acquires and releases locks until standard input is closed
//	go-locks contend ENDPOINT WORKERS RATE TASK_MS the same, but all workers use one lock
//	go-locks hand-over ENDPOINT,... COUNT  passes a lock back and forth between two clients
//	go-locks hold ENDPOINT TTL NAME       prints "held" and later "lost", until standard input is closed
//
// RATE is the number of locks per second and worker, or 0 for as many as possible. A worker holds
// its lock for TASK_MS milliseconds.
//
// The first three print a line for each sample: its end in milliseconds since 1970, and its duration in milliseconds.
package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log"
	"math/rand"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

const ttlSeconds = 10

// The same delay as in locks/hand-over.ts.
const settle = 150 * time.Millisecond

type sample struct {
	since time.Time
	took  time.Duration
}

func main() {
	log.SetFlags(0)
	if len(os.Args) < 4 {
		log.Fatal("usage: go-locks cycles|contend ENDPOINT WORKERS RATE TASK_MS | hand-over ENDPOINT,... COUNT | hold ENDPOINT TTL NAME")
	}
	endpoints := strings.Split(os.Args[2], ",")
	count, err := strconv.Atoi(os.Args[3])
	check(err)
	if os.Args[1] == "cycles" || os.Args[1] == "contend" {
		rate, err := strconv.Atoi(os.Args[4])
		check(err)
		taskMs, err := strconv.Atoi(os.Args[5])
		check(err)
		print(cycles(endpoints[0], count, rate, time.Duration(taskMs)*time.Millisecond, os.Args[1] == "contend"))
	} else if os.Args[1] == "hold" {
		hold(endpoints[0], count, os.Args[4])
	} else {
		print(handOver(endpoints, count))
	}
}

func cycles(endpoint string, workers int, rate int, task time.Duration, isContended bool) []sample {
	session := open(endpoint, ttlSeconds)
	var stopping int32
	var done sync.WaitGroup
	all := make([][]sample, workers)
	for worker := range all {
		done.Add(1)
		go func(worker int) {
			defer done.Done()
			mutex := concurrency.NewMutex(session, fmt.Sprintf("bench/lock-%d", worker))
			if isContended {
				// A session has only one place in a queue.
				own, err := concurrency.NewSession(session.Client(), concurrency.WithTTL(ttlSeconds))
				check(err)
				mutex = concurrency.NewMutex(own, "bench/lock-all")
			}
			for atomic.LoadInt32(&stopping) == 0 {
				since := time.Now()
				check(mutex.Lock(context.Background()))
				time.Sleep(task)
				check(mutex.Unlock(context.Background()))
				all[worker] = append(all[worker], sample{since, time.Since(since)})
				if rate > 0 {
					// The same pauses as in drivers/lock-cycles.ts.
					time.Sleep(time.Duration(rand.Int63n(2*int64(time.Second)/int64(rate))) - time.Since(since))
				}
			}
		}(worker)
	}
	io.Copy(io.Discard, os.Stdin)
	atomic.StoreInt32(&stopping, 1)
	done.Wait()
	check(session.Close())
	samples := []sample{}
	for _, each := range all {
		samples = append(samples, each...)
	}
	return samples
}

// Measures the time from the call of Unlock until the waiter holds the lock.
func handOver(endpoints []string, count int) []sample {
	const name = "bench/hand-over"
	holder := concurrency.NewMutex(open(endpoints[0], ttlSeconds), name)
	waiter := concurrency.NewMutex(open(endpoints[1%len(endpoints)], ttlSeconds), name)
	check(holder.Lock(context.Background()))
	samples := make([]sample, count)
	for at := range samples {
		locked := make(chan time.Time)
		go func(mutex *concurrency.Mutex) {
			check(mutex.Lock(context.Background()))
			locked <- time.Now()
		}(waiter)
		time.Sleep(settle)
		since := time.Now()
		check(holder.Unlock(context.Background()))
		samples[at] = sample{since, (<-locked).Sub(since)}
		holder, waiter = waiter, holder
	}
	return samples
}

func hold(endpoint string, ttl int, name string) {
	go func() {
		session := open(endpoint, ttl)
		check(concurrency.NewMutex(session, name).Lock(context.Background()))
		fmt.Println("held")
		<-session.Done()
		fmt.Println("lost")
	}()
	io.Copy(io.Discard, os.Stdin)
}

func open(endpoint string, ttl int) *concurrency.Session {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}})
	check(err)
	session, err := concurrency.NewSession(client, concurrency.WithTTL(ttl))
	check(err)
	return session
}

func print(samples []sample) {
	out := bufio.NewWriter(os.Stdout)
	for _, each := range samples {
		end := each.since.Add(each.took)
		fmt.Fprintf(out, "%.3f\t%.3f\n", float64(end.UnixMicro())/1e3, each.took.Seconds()*1e3)
	}
	check(out.Flush())
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
