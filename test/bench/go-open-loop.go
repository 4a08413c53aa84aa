// A client process of the open-loop benchmark that uses the mutex of etcd's Go client.
// open-loop/load.ts describes its input and output.
package main

import (
	"context"
	"encoding/json"
	"log"
	"os"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	"go.uber.org/zap"
)

// Enough for one client's backlog at the highest rate, so that requests don't pay for a lease.
const pooledSessions = 256

// The key of a Mutex after it has left the queue.
const noKey = "\x00"

type window struct {
	FromMs float64 `json:"fromMs"`
	ToMs   float64 `json:"toMs"`
}

type outcome struct {
	Tasks  []window `json:"tasks"`
	Errors []string `json:"errors"`
}

var setup struct {
	Address           string
	TaskMs, TimeoutMs time.Duration
}

// Mutexes on one session share a key and don't exclude each other, so each request borrows its own session.
var pool = make(chan *concurrency.Session, 1<<16)

func main() {
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	check(input.Decode(&setup))
	// The client would log a warning for each timeout.
	logging := zap.NewProductionConfig()
	logging.Level.SetLevel(zap.ErrorLevel)
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{setup.Address}, LogConfig: &logging})
	check(err)
	for len(pool) < pooledSessions {
		session, err := concurrency.NewSession(client)
		check(err)
		pool <- session
	}
	var times []float64
	for input.Decode(&times) == nil {
		check(output.Encode(offer(client, times)))
	}
}

func offer(client *clientv3.Client, times []float64) outcome {
	result := outcome{[]window{}, []string{}}
	var guard sync.Mutex
	var requests sync.WaitGroup
	for _, atMs := range times {
		time.Sleep(time.Until(time.UnixMicro(int64(atMs * 1e3))))
		requests.Add(1)
		go func() {
			defer requests.Done()
			task, err := request(client)
			guard.Lock()
			defer guard.Unlock()
			if task != nil {
				result.Tasks = append(result.Tasks, *task)
			}
			if err != nil {
				result.Errors = append(result.Errors, err.Error())
			}
		}()
	}
	requests.Wait()
	return result
}

// Returns neither a task nor an error after a timeout.
func request(client *clientv3.Client) (*window, error) {
	session, err := borrow(client)
	if err != nil {
		return nil, err
	}
	mutex := concurrency.NewMutex(session, "bench/open-loop")
	defer func() {
		if mutex.Key() == noKey {
			pool <- session
		} else {
			// An interrupted write can leave a key behind, which would block the queue.
			session.Close()
		}
	}()
	deadline := time.Now().Add(setup.TimeoutMs * time.Millisecond)
	ctx, cancel := context.WithDeadline(context.Background(), deadline)
	defer cancel()
	if err := mutex.Lock(ctx); err != nil {
		if time.Now().After(deadline) {
			return nil, nil
		}
		return nil, err
	}
	fromMs := nowMs()
	time.Sleep(setup.TaskMs * time.Millisecond)
	task := window{fromMs, nowMs()}
	return &task, mutex.Unlock(context.Background())
}

func borrow(client *clientv3.Client) (*concurrency.Session, error) {
	select {
	case session := <-pool:
		return session, nil
	default:
		return concurrency.NewSession(client)
	}
}

func nowMs() float64 {
	return float64(time.Now().UnixMicro()) / 1e3
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
