// An open loop of puts that goes on while members stop and start. It counts failed requests, and does not retry them.

package main

import (
	"context"
	"fmt"
	"math/rand"
	"sync"
	"time"
)

// The default of etcdctl's --command-timeout.
const steadyTimeout = 5 * time.Second

// connectToAll returns clients with default settings, which balance over all endpoints and reconnect by themselves.
func connectToAll(s settings) []*client {
	clients := make([]*client, s.Connections)
	for i := range clients {
		c, err := newClient(config{Endpoints: s.Endpoints, DialTimeout: timeout})
		check(err)
		clients[i] = c
	}
	return clients
}

type steady struct {
	start   time.Time
	stop    chan struct{}
	running sync.WaitGroup
	// The mutex guards the fields below it.
	mutex     sync.Mutex
	latencies []time.Duration
	failed    int
}

func begin(clients []*client, cmd command) *steady {
	s := &steady{start: time.Now(), stop: make(chan struct{})}
	interval := time.Duration(float64(time.Second) / cmd.PerSecond)
	s.running.Add(1)
	go func() {
		defer s.running.Done()
		value := make([]byte, cmd.ValueBytes)
		for i := 0; ; i++ {
			due := s.start.Add(time.Duration(i) * interval)
			select {
			case <-s.stop:
				return
			case <-time.After(time.Until(due)):
			}
			rand.Read(value)
			s.running.Add(1)
			go s.put(clients[i%len(clients)], fmt.Sprintf("bench-%08x/key", rand.Intn(cmd.Keys)), string(value), due)
		}
	}()
	return s
}

// put times a request from when it was due, also if it fails. Otherwise a timeout would improve the figures.
func (s *steady) put(c *client, key, value string, due time.Time) {
	defer s.running.Done()
	ctx, cancel := context.WithTimeout(context.Background(), steadyTimeout)
	defer cancel()
	_, err := c.Put(ctx, key, value)
	latency := time.Since(due)
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.latencies = append(s.latencies, latency)
	if err != nil {
		s.failed++
	}
}

// end waits for the requests in flight.
func (s *steady) end() sample {
	close(s.stop)
	elapsed := time.Since(s.start)
	s.running.Wait()
	result := summarize([][]time.Duration{s.latencies}, elapsed)
	result.Failed = s.failed
	for _, latency := range s.latencies {
		if ms := 1000 * latency.Seconds(); ms > result.SlowestMs {
			result.SlowestMs = ms
		}
	}
	return result
}
