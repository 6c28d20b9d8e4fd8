// A worker of the ownership group "cells", which writes to each of its cells five times a second.
//
// Usage: worker ENDPOINTS NAME [FLAGS OF THE AGENT]. It needs kvctl. With Debian's golang-etcd-server-dev, build it with
// GO111MODULE=off GOPATH=/usr/share/gocode go build worker.go
//
// For TLS and a login, add --cacert=FILE [--cert=FILE --key=FILE] --user=NAME --password-file=FILE.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/pkg/transport"
)

// Writes fail for a moment during a switchover or a password change. After this long, the cell is given up.
const retryFor = 10 * time.Second

type message struct {
	Type      string   `json:"type"`
	ID        string   `json:"id,omitempty"`
	Key       string   `json:"key,omitempty"`
	Token     int64    `json:"token,omitempty"`
	Count     int      `json:"count,omitempty"`
	Error     string   `json:"error,omitempty"`
	State     string   `json:"state,omitempty"`
	Endpoints []string `json:"endpoints,omitempty"`
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// flagValue returns the value of one of the agent's flags, which this program uses too.
func flagValue(name string) string {
	for i, arg := range os.Args {
		if flag, value, found := strings.Cut(arg, "="); flag == name && found {
			return value
		} else if flag == name && i+1 < len(os.Args) {
			return os.Args[i+1]
		}
	}
	return ""
}

// connect reads the files each time, so that a renewed password or certificate needs no restart.
func connect(endpoints []string) (*clientv3.Client, error) {
	config := clientv3.Config{Endpoints: endpoints, DialTimeout: 2 * time.Second, Username: flagValue("--user")}
	if strings.HasPrefix(endpoints[0], "https://") {
		files := transport.TLSInfo{TrustedCAFile: flagValue("--cacert"), CertFile: flagValue("--cert"), KeyFile: flagValue("--key")}
		var err error
		if config.TLS, err = files.ClientConfig(); err != nil {
			return nil, err
		}
	}
	if config.Username != "" {
		password, err := os.ReadFile(flagValue("--password-file"))
		if err != nil {
			return nil, err
		}
		line, _, _ := strings.Cut(string(password), "\n")
		config.Password = strings.TrimSuffix(line, "\r")
	}
	return clientv3.New(config)
}

// store is the program's own connection to the cluster.
type store struct {
	// The agent names them in "cluster". Setting them must not wait for a connection, or pings would go unanswered.
	endpoints atomic.Pointer[[]string]
	mutex     sync.Mutex
	etcd      *clientv3.Client
	connected *[]string
}

// client connects again if the endpoints have changed, or if a request has failed and closed the last client.
func (s *store) client() (*clientv3.Client, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if endpoints := s.endpoints.Load(); endpoints != s.connected || s.etcd.Ctx().Err() != nil {
		etcd, err := connect(*endpoints)
		if err != nil {
			return nil, err
		}
		if s.etcd != nil {
			s.etcd.Close()
		}
		s.etcd, s.connected = etcd, endpoints
	}
	return s.etcd, nil
}

// guardedPut writes only while the cell is this program's, however long the process has been paused. It returns whether it was.
func (s *store) guardedPut(cell message, key, value string) (bool, error) {
	etcd, err := s.client()
	if err != nil {
		return false, err
	}
	// This context ends when another cell closes the client. The request would otherwise be retried until its timeout.
	ctx, cancel := context.WithTimeout(etcd.Ctx(), 5*time.Second)
	defer cancel()
	guard := clientv3.Compare(clientv3.CreateRevision(cell.Key), "=", cell.Token)
	response, err := etcd.Txn(ctx).If(guard).Then(clientv3.OpPut(key, value)).Commit()
	if err != nil {
		s.mutex.Lock()
		defer s.mutex.Unlock()
		etcd.Close()
		return false, err
	}
	return response.Succeeded, nil
}

func serve(stopped context.Context, keys *store, cell message, send func(message)) error {
	for responded := time.Now(); ; {
		select {
		case <-stopped.Done():
			return nil
		case <-time.After(200 * time.Millisecond):
		}
		succeeded, err := keys.guardedPut(cell, "work/"+cell.ID, fmt.Sprint(cell.Token))
		if err == nil {
			fmt.Println(map[bool]string{true: "wrote", false: "refused"}[succeeded], cell.ID, cell.Token)
			send(message{Type: "load", ID: cell.ID, Count: 1})
			responded = time.Now()
		} else if time.Since(responded) > retryFor {
			return err
		}
	}
}

func main() {
	if len(os.Args) < 3 {
		log.Fatal("usage: worker ENDPOINTS NAME [FLAGS OF THE AGENT]")
	}
	if (flagValue("--user") == "") != (flagValue("--password-file") == "") {
		log.Fatal("to log in, give both --user=NAME and --password-file=FILE")
	}
	keys := &store{}
	args := []string{"--endpoints=" + os.Args[1], "agent", "own", "cells", "--name=" + os.Args[2]}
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
		case "cluster":
			keys.endpoints.Store(&m.Endpoints)
		case "sync":
			fmt.Println(m.State, m.Error)
		case "start":
			stopped, stop := context.WithCancel(context.Background())
			running[m.ID] = stop
			go func() {
				fmt.Println("acquired", m.ID, m.Token)
				done := message{Type: "done", ID: m.ID, Token: m.Token}
				if err := serve(stopped, keys, m, send); err != nil {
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
