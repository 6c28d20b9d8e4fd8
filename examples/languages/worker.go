// A worker of the ownership group "cells", which writes to each of its cells five times a second.
//
// Usage: worker HOST:PORT NAME [FLAGS OF THE AGENT]. It needs kvctl. With Debian's golang-etcd-server-dev, build it with
// GO111MODULE=off GOPATH=/usr/share/gocode go build worker.go
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"os/exec"
	"sync"
	"time"

	"go.etcd.io/etcd/clientv3"
)

type message struct {
	Type  string `json:"type"`
	ID    string `json:"id,omitempty"`
	Key   string `json:"key,omitempty"`
	Token int64  `json:"token,omitempty"`
	Count int    `json:"count,omitempty"`
	Error string `json:"error,omitempty"`
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func serve(stopped context.Context, etcd *clientv3.Client, cell message, send func(message)) error {
	// A write is applied only while this acquisition lasts, however long the process has been paused.
	guard := clientv3.Compare(clientv3.CreateRevision(cell.Key), "=", cell.Token)
	put := clientv3.OpPut("work/"+cell.ID, fmt.Sprint(cell.Token))
	for {
		select {
		case <-stopped.Done():
			return nil
		case <-time.After(200 * time.Millisecond):
		}
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		response, err := etcd.Txn(ctx).If(guard).Then(put).Commit()
		cancel()
		if err != nil {
			return err
		}
		fmt.Println(map[bool]string{true: "wrote", false: "refused"}[response.Succeeded], cell.ID, cell.Token)
		send(message{Type: "load", ID: cell.ID, Count: 1})
	}
}

func main() {
	endpoint, name := os.Args[1], os.Args[2]
	etcd := must(clientv3.New(clientv3.Config{Endpoints: []string{endpoint}}))
	args := []string{"--endpoints=" + endpoint, "agent", "own", "cells", "--name=" + name}
	agent := exec.Command("kvctl", append(args, os.Args[3:]...)...)
	agent.Stderr = os.Stderr
	toAgent, fromAgent := json.NewEncoder(must(agent.StdinPipe())), json.NewDecoder(must(agent.StdoutPipe()))
	must(agent, agent.Start())
	var output sync.Mutex
	send := func(m message) {
		output.Lock()
		defer output.Unlock()
		must(m, toAgent.Encode(m))
	}

	running := map[string]context.CancelFunc{}
	for fromAgent.More() {
		var m message
		must(&m, fromAgent.Decode(&m))
		switch m.Type {
		case "ping":
			send(message{Type: "pong"})
		case "start":
			stopped, stop := context.WithCancel(context.Background())
			running[m.ID] = stop
			go func() {
				fmt.Println("acquired", m.ID, m.Token)
				done := message{Type: "done", ID: m.ID, Token: m.Token}
				if err := serve(stopped, etcd, m, send); err != nil {
					done.Error = err.Error()
				}
				fmt.Println("released", m.ID, m.Token)
				send(done)
			}()
		case "stop":
			running[m.ID]()
			delete(running, m.ID)
		}
	}
	must(agent, agent.Wait())
}
