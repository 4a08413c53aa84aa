// The load of the wide benchmark: etcd's Go client for gRPC, and net/http for /v3 and /v1. It reads
// one JSON command per line, and answers with the milliseconds per operation or with an error.
package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"math/rand"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	pb "go.etcd.io/etcd/etcdserver/etcdserverpb"
)

type request struct{ Method, Path, Body string }

type command struct {
	Op, Addr, CA, User, Password, Key, Mode, Pattern string
	N, Size, Batch, Conc, Want, MinMs, Conns         int
	Rev, TTL                                         int64
	Requests                                         []request
	Fresh                                            bool
}

var (
	clients = map[string]*clientv3.Client{}
	webs    = map[string]*http.Client{}
	leases  = map[string][]clientv3.LeaseID{}
	cancels = map[string]func(){}
	values  = map[int]string{}
	ctx     context.Context
)

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func expect(got, want int) {
	if got != want {
		panic(fmt.Sprintf("got %d, want %d", got, want))
	}
}

func value(size int) string {
	if _, ok := values[size]; !ok {
		b := make([]byte, size)
		for i := range b {
			b[i] = byte('a' + rand.Intn(26))
		}
		values[size] = string(b)
	}
	return values[size]
}

func name(prefix string, i int) string { return fmt.Sprintf("%s%08d", prefix, i) }

func (c *command) tls() *tls.Config {
	if c.CA == "" {
		return nil
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM([]byte(c.CA))
	return &tls.Config{RootCAs: pool}
}

func (c *command) dial() *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{c.Addr}, TLS: c.tls(), Username: c.User,
		Password: c.Password, DialTimeout: 10 * time.Second, MaxCallSendMsgSize: 8 << 20})
	must(err)
	return client
}

func (c *command) client() *clientv3.Client {
	id := c.Addr + c.User
	if clients[id] == nil {
		clients[id] = c.dial()
	}
	return clients[id]
}

func (c *command) web() *http.Client {
	id := fmt.Sprint(c.Addr, c.Fresh)
	if webs[id] == nil {
		webs[id] = &http.Client{Transport: &http.Transport{TLSClientConfig: c.tls(), DisableKeepAlives: c.Fresh,
			MaxIdleConnsPerHost: 128, DisableCompression: true, IdleConnTimeout: 3 * time.Second}}
	}
	return webs[id]
}

func (c *command) send(web *http.Client, r request) io.ReadCloser {
	scheme := "http://"
	if c.CA != "" {
		scheme = "https://"
	}
	req, err := http.NewRequestWithContext(ctx, r.Method, scheme+c.Addr+r.Path, strings.NewReader(r.Body))
	must(err)
	res, err := web.Do(req)
	must(err)
	if res.StatusCode != 200 {
		text, _ := io.ReadAll(io.LimitReader(res.Body, 300))
		panic(fmt.Sprint(res.Status, " ", string(text)))
	}
	return res.Body
}

// parallel runs f(0) to f(n-1) on conc goroutines.
func parallel(n, conc int, f func(int)) {
	var next int64 = -1
	var group sync.WaitGroup
	var failure atomic.Value
	for w := 0; w < conc; w++ {
		group.Add(1)
		go func() {
			defer group.Done()
			defer func() {
				if r := recover(); r != nil {
					failure.Store(fmt.Sprint(r))
				}
			}()
			for i := int(atomic.AddInt64(&next, 1)); i < n; i = int(atomic.AddInt64(&next, 1)) {
				f(i)
			}
		}()
	}
	group.Wait()
	if r := failure.Load(); r != nil {
		panic(r)
	}
}

func receive(ch clientv3.WatchChan, want int) {
	for got := 0; got < want; {
		r, ok := <-ch
		must(r.Err())
		if !ok {
			panic("the watch ended")
		}
		got += len(r.Events)
	}
}

// operation prepares the command, and returns the part that is timed.
func operation(c *command) func() {
	switch c.Op {
	case "http":
		web := c.web()
		return func() {
			var total int64
			for _, r := range c.Requests {
				body := c.send(web, r)
				n, err := io.Copy(io.Discard, body)
				must(err)
				body.Close()
				total += n
			}
			if total < int64(c.Want) {
				panic(fmt.Sprintf("only %d bytes", total))
			}
		}
	case "httpMany":
		web := c.web()
		return func() {
			parallel(len(c.Requests), c.Conc, func(i int) {
				body := c.send(web, c.Requests[i])
				io.Copy(io.Discard, body)
				body.Close()
			})
		}
	case "v1scan":
		web := c.web()
		return func() {
			after, got := "", 0
			for {
				body := c.send(web, request{"POST", "/v1/kv.scan", fmt.Sprintf(`{"prefix":%q%s}`, c.Key, after)})
				text, err := io.ReadAll(body)
				must(err)
				body.Close()
				got += bytes.Count(text, []byte(`"key":"`))
				if !bytes.Contains(text, []byte(`"more":true`)) {
					break
				}
				last := text[bytes.LastIndex(text, []byte(`"key":"`))+7:]
				after = fmt.Sprintf(`,"after":%q`, last[:bytes.IndexByte(last, '"')])
			}
			expect(got, c.Want)
		}
	case "streams": // reads each response until Pattern has occurred Want times
		web := c.web()
		return func() {
			parallel(len(c.Requests), len(c.Requests), func(i int) {
				body := c.send(web, c.Requests[i])
				defer body.Close()
				buffer, kept, pattern := make([]byte, 1<<15), 0, []byte(c.Pattern)
				for got := 0; got < c.Want; {
					n, err := body.Read(buffer[kept:])
					must(err)
					n += kept
					got += bytes.Count(buffer[:n], pattern)
					if kept = len(pattern) - 1; kept > n {
						kept = n
					}
					copy(buffer, buffer[n-kept:n])
				}
			})
		}
	case "connect":
		return func() {
			client := c.dial()
			defer client.Close()
			_, err := client.Get(ctx, c.Key)
			must(err)
		}
	case "forget":
		return func() {
			for id, client := range clients {
				if strings.HasPrefix(id, c.Addr) {
					client.Close()
					delete(clients, id)
				}
			}
		}
	}
	client := c.client()
	get := func(key string, options ...clientv3.OpOption) *clientv3.GetResponse {
		r, err := client.Get(ctx, key, options...)
		must(err)
		return r
	}
	prefix := clientv3.WithPrefix()
	switch c.Op {
	case "load":
		v := value(c.Size)
		return func() {
			parallel((c.N+c.Batch-1)/c.Batch, c.Conc, func(b int) {
				if c.Batch == 1 {
					_, err := client.Put(ctx, name(c.Key, b), v)
					must(err)
					return
				}
				var ops []clientv3.Op
				for i := b * c.Batch; i < (b+1)*c.Batch && i < c.N; i++ {
					ops = append(ops, clientv3.OpPut(name(c.Key, i), v))
				}
				_, err := client.Txn(ctx).Then(ops...).Commit()
				must(err)
			})
		}
	case "range":
		options := map[string][]clientv3.OpOption{
			"all":    {prefix},
			"keys":   {prefix, clientv3.WithKeysOnly()},
			"count":  {prefix, clientv3.WithCountOnly()},
			"sorted": {prefix, clientv3.WithSort(clientv3.SortByModRevision, clientv3.SortDescend)},
			"top":    {prefix, clientv3.WithSort(clientv3.SortByModRevision, clientv3.SortDescend), clientv3.WithLimit(10)},
		}[c.Mode]
		return func() { expect(int(get(c.Key, options...).Count), c.Want) }
	case "put":
		v := value(c.Size)
		return func() { _, err := client.Put(ctx, c.Key, v); must(err) }
	case "get":
		return func() { expect(len(get(c.Key).Kvs[0].Value), c.Size) }
	case "gets":
		return func() { parallel(c.N, c.Conc, func(int) { get(c.Key) }) }
	case "cas":
		v := value(256)
		r, err := client.Put(ctx, c.Key, v)
		must(err)
		rev := r.Header.Revision
		return func() {
			r, err := client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(c.Key), "=", rev)).
				Then(clientv3.OpPut(c.Key, v)).Else(clientv3.OpGet(c.Key)).Commit()
			must(err)
			if !r.Succeeded {
				panic("the comparison failed")
			}
			rev = r.Header.Revision
		}
	case "txn":
		var ops []clientv3.Op
		for i := 0; i < c.N; i++ {
			ops = append(ops, clientv3.OpPut(name(c.Key, i), value(256)))
		}
		return func() { _, err := client.Txn(ctx).Then(ops...).Commit(); must(err) }
	case "delete":
		return func() { r, err := client.Delete(ctx, c.Key, prefix); must(err); expect(int(r.Deleted), c.Want) }
	case "compact":
		rev := get("x").Header.Revision
		return func() { _, err := client.Compact(ctx, rev, clientv3.WithCompactPhysical()); must(err) }
	case "grant":
		return func() {
			ids := make([]clientv3.LeaseID, c.N)
			parallel(c.N, 64, func(i int) {
				r, err := client.Grant(ctx, c.TTL)
				must(err)
				ids[i] = r.ID
			})
			leases[c.Addr] = ids
		}
	case "renew": // all leases once, on one stream
		return func() {
			inner, cancel := context.WithCancel(ctx)
			defer cancel()
			stream, err := pb.NewLeaseClient(client.ActiveConnection()).LeaseKeepAlive(inner)
			must(err)
			ids := leases[c.Addr]
			go func() {
				for _, id := range ids {
					stream.Send(&pb.LeaseKeepAliveRequest{ID: int64(id)})
				}
			}()
			for range ids {
				r, err := stream.Recv()
				must(err)
				if r.TTL <= 0 {
					panic("a lease has expired")
				}
			}
		}
	case "renewOnce":
		return func() { _, err := client.KeepAliveOnce(ctx, leases[c.Addr][0]); must(err) }
	case "lock":
		session, err := concurrency.NewSession(client)
		must(err)
		session.Orphan()
		mutex := concurrency.NewMutex(session, c.Key)
		return func() { must(mutex.Lock(ctx)); must(mutex.Unlock(ctx)) }
	case "leases":
		return func() { _, err := client.Leases(ctx); must(err) }
	case "revoke":
		return func() {
			ids := leases[c.Addr]
			parallel(len(ids), 64, func(i int) { _, err := client.Revoke(ctx, ids[i]); must(err) })
		}
	case "catchUp":
		return func() {
			inner, cancel := context.WithCancel(ctx)
			defer cancel()
			receive(client.Watch(inner, c.Key, prefix, clientv3.WithRev(c.Rev)), c.Want)
		}
	case "resume": // N clients, each with a watch on its own key, come back at an old revision
		var all []*clientv3.Client
		for i := 0; i < c.Conns; i++ {
			id := fmt.Sprint(c.Addr, "#", i)
			if clients[id] == nil {
				clients[id] = c.dial()
				clients[id].Get(ctx, "x")
			}
			all = append(all, clients[id])
		}
		return func() {
			inner, cancel := context.WithCancel(ctx)
			defer cancel()
			parallel(c.N, c.N, func(i int) {
				key, options := name(c.Key, i), []clientv3.OpOption{clientv3.WithRev(c.Rev)}
				if c.Mode != "key" {
					options = append(options, prefix)
				}
				if c.Mode == "folder" {
					key = c.Key
				}
				receive(all[i%len(all)].Watch(inner, key, options...), 1)
			})
		}
	case "watch":
		return func() {
			inner, cancel := context.WithCancel(context.Background())
			for i := 0; i < c.N; i++ {
				client.Watch(inner, name(c.Key, i))
			}
			cancels[c.Addr] = cancel
		}
	case "unwatch":
		return func() {
			if cancel := cancels[c.Addr]; cancel != nil {
				cancel()
			}
		}
	}
	panic("unknown operation " + c.Op)
}

func answer(line []byte) (result map[string]interface{}) {
	defer func() {
		if r := recover(); r != nil {
			result = map[string]interface{}{"error": fmt.Sprint(r)}
		}
	}()
	var cancel func()
	ctx, cancel = context.WithTimeout(context.Background(), 300*time.Second)
	defer cancel()
	var c command
	must(json.Unmarshal(line, &c))
	run := operation(&c)
	began, n := time.Now(), 0
	for n == 0 || time.Since(began) < time.Duration(c.MinMs)*time.Millisecond {
		run()
		n++
	}
	return map[string]interface{}{"ms": time.Since(began).Seconds() * 1000 / float64(n)}
}

func main() {
	in, out := bufio.NewReader(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		line, err := in.ReadBytes('\n')
		if err != nil {
			return
		}
		out.Encode(answer(line))
	}
}
