// Generates load with etcd's Go client, on many connections with mutual TLS and a token. bench/load/go-load.ts drives it.
//
// It reads its settings and then commands from standard input, and responds to each. All are lines of JSON. Any failed
// request or wrong response ends it with exit code 1, except under the load of steady.go.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand"
	"os"
	"sort"
	"sync"
	"time"

	"google.golang.org/grpc"
)

const (
	timeout    = 15 * time.Second
	valueBytes = 256
	// Connections and watches are opened by this many goroutines, so that the setup is not an overload.
	openers    = 12
	watchedKey = "bench-fan-out"
)

type settings struct {
	Endpoints            []string
	Ca, Cert, Key, Token string
	Connections          int
}

type command struct {
	Name               string
	Seconds, PerSecond float64
	Keys, Watchers     int
	ValueBytes         int
}

type sample struct {
	PerSecond  float64 `json:"perSecond"`
	P50Ms      float64 `json:"p50Ms"`
	P99Ms      float64 `json:"p99Ms"`
	Operations int     `json:"operations"`
	SlowestMs  float64 `json:"slowestMs,omitempty"`
	Failed     int     `json:"failed,omitempty"`
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// All connections share one token, because a thousand logins would hash passwords for over a minute.
type token string

func (t token) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	return map[string]string{"token": string(t)}, nil
}

func (token) RequireTransportSecurity() bool { return true }

// forEach calls work for each number below count, and waits for all calls.
func forEach(count, goroutines int, work func(i int)) {
	var running sync.WaitGroup
	running.Add(goroutines)
	for first := 0; first < goroutines; first++ {
		go func(i int) {
			defer running.Done()
			for ; i < count; i += goroutines {
				work(i)
			}
		}(first)
	}
	running.Wait()
}

func connect(s settings) []*client {
	if s.Ca == "" {
		return connectToAll(s)
	}
	certificate, err := tls.X509KeyPair([]byte(s.Cert), []byte(s.Key))
	check(err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(s.Ca))
	clients := make([]*client, s.Connections)
	forEach(len(clients), openers, func(i int) {
		c, err := newClient(config{
			Endpoints:   []string{s.Endpoints[i%len(s.Endpoints)]},
			TLS:         &tls.Config{Certificates: []tls.Certificate{certificate}, RootCAs: roots},
			DialTimeout: timeout,
			DialOptions: []grpc.DialOption{grpc.WithBlock(), grpc.WithPerRPCCredentials(token(s.Token))},
		})
		check(err)
		clients[i] = c
	})
	return clients
}

func summarize(latencies [][]time.Duration, elapsed time.Duration) sample {
	var all []time.Duration
	for _, some := range latencies {
		all = append(all, some...)
	}
	sort.Slice(all, func(a, b int) bool { return all[a] < all[b] })
	ms := func(percent int) float64 { return 1000 * all[len(all)*percent/100].Seconds() }
	return sample{PerSecond: float64(len(all)) / elapsed.Seconds(), P50Ms: ms(50), P99Ms: ms(99), Operations: len(all)}
}

func put(c *client, key string, value []byte) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	_, err := c.Put(ctx, key, string(value))
	check(err)
}

func putRandom(c *client, key string, random *rand.Rand) {
	value := make([]byte, valueBytes)
	random.Read(value)
	put(c, key, value)
}

func get(c *client, key string, _ *rand.Rand) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	response, err := c.Get(ctx, key)
	check(err)
	if kvs := response.Kvs; len(kvs) != 1 || string(kvs[0].Key) != key || len(kvs[0].Value) != valueBytes {
		check(fmt.Errorf("wrong response to a get of %s", key))
	}
}

// closedLoop runs one caller on each connection. The keys are BENCH_KEYS of bench/load/data.ts.
func closedLoop(clients []*client, cmd command, request func(*client, string, *rand.Rand)) sample {
	latencies := make([][]time.Duration, len(clients))
	start := time.Now()
	forEach(len(clients), len(clients), func(i int) {
		random := rand.New(rand.NewSource(rand.Int63()))
		for len(latencies[i]) == 0 || time.Since(start).Seconds() < cmd.Seconds {
			sent := time.Now()
			request(clients[i], fmt.Sprintf("bench-%08x/key", random.Intn(cmd.Keys)), random)
			latencies[i] = append(latencies[i], time.Since(sent))
		}
	})
	return summarize(latencies, time.Since(start))
}

// fanOut has the watchers of one key. Each value starts with the time at which its put was due.
type fanOut struct {
	epoch       time.Time
	latencies   [][]time.Duration
	undelivered sync.WaitGroup
}

func watch(clients []*client, watchers int) *fanOut {
	f := &fanOut{epoch: time.Now(), latencies: make([][]time.Duration, watchers)}
	forEach(watchers, openers, func(i int) {
		// Watch returns when the server has created the watch.
		responses := clients[i%len(clients)].Watch(context.Background(), watchedKey)
		go func() {
			var version int64
			for response := range responses {
				check(response.Err())
				for _, event := range response.Events {
					if version++; event.Kv.Version != version {
						check(fmt.Errorf("a watcher got version %d instead of %d", event.Kv.Version, version))
					}
					due := time.Duration(binary.BigEndian.Uint64(event.Kv.Value))
					f.latencies[i] = append(f.latencies[i], time.Since(f.epoch)-due)
					f.undelivered.Done()
				}
			}
			check(errors.New("a watch ended"))
		}()
	})
	return f
}

// publish counts events as operations, and times every delivery.
func (f *fanOut) publish(writer *client, cmd command) sample {
	interval := time.Duration(float64(time.Second) / cmd.PerSecond)
	start := time.Now()
	events := 0
	for due := start; due.Sub(start).Seconds() < cmd.Seconds; events++ {
		value := make([]byte, valueBytes)
		binary.BigEndian.PutUint64(value, uint64(due.Sub(f.epoch)))
		f.undelivered.Add(len(f.latencies))
		put(writer, watchedKey, value)
		due = due.Add(interval)
		time.Sleep(time.Until(due))
	}
	f.undelivered.Wait()
	elapsed := time.Since(start)
	result := summarize(f.latencies, elapsed)
	result.Operations, result.PerSecond = events, float64(events)/elapsed.Seconds()
	for i := range f.latencies {
		f.latencies[i] = f.latencies[i][:0]
	}
	return result
}

func main() {
	if len(os.Args) == 2 && os.Args[1] == "--version" {
		fmt.Printf("%s (grpc-go %s)\n", clientVersion, grpc.Version)
		return
	}
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	var s settings
	check(input.Decode(&s))
	clients := connect(s)
	check(output.Encode(sample{}))
	var watchers *fanOut
	var load *steady
	for input.More() {
		var cmd command
		var result sample
		check(input.Decode(&cmd))
		switch cmd.Name {
		case "put":
			result = closedLoop(clients, cmd, putRandom)
		case "get":
			result = closedLoop(clients, cmd, get)
		case "watch":
			watchers = watch(clients, cmd.Watchers)
		case "publish":
			result = watchers.publish(clients[0], cmd)
		case "begin":
			load = begin(clients, cmd)
		case "end":
			result = load.end()
		default:
			check(fmt.Errorf("unknown command %q", cmd.Name))
		}
		check(output.Encode(result))
	}
}
