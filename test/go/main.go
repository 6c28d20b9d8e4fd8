// Runs etcd's Go client against one server, and prints each step with its result, omitting what differs between clusters.
// Usage: session ENDPOINT FOLDER, where FOLDER has ca.pem, and a certificate and key for each common name: alice.pem, alice-key.pem.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sort"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
	"go.etcd.io/etcd/pkg/transport"
)

const patience = 15 * time.Second

// Longer than either server needs to deliver an event on an idle machine.
const silence = 2 * time.Second

type permission = clientv3.PermissionType

const (
	read      = permission(clientv3.PermRead)
	write     = permission(clientv3.PermWrite)
	readWrite = permission(clientv3.PermReadWrite)
)

var (
	endpoint = os.Args[1]
	folder   = os.Args[2]
	ctx      = context.Background()
)

func say(step string, outcome ...interface{}) {
	fmt.Println(step+":", strings.TrimSpace(fmt.Sprintln(outcome...)))
}

// told describes an error as a program sees it: its message, and whether it is one of the named errors.
func told(err error) string {
	if err == nil {
		return "ok"
	}
	var known rpctypes.EtcdError
	if errors.As(err, &known) {
		return fmt.Sprintf("%v %q", known.Code(), known.Error())
	}
	return err.Error()
}

func must(step string, err error) {
	if err != nil {
		say(step, "FAILED", told(err))
		os.Exit(1)
	}
}

func connect(certificate, user, password string) (*clientv3.Client, error) {
	config, err := transport.TLSInfo{
		TrustedCAFile: filepath.Join(folder, "ca.pem"),
		CertFile:      filepath.Join(folder, certificate+".pem"),
		KeyFile:       filepath.Join(folder, certificate+"-key.pem"),
	}.ClientConfig()
	must("certificates", err)
	return clientv3.New(clientv3.Config{
		Endpoints: []string{endpoint}, TLS: config, Username: user, Password: password, DialTimeout: patience,
	})
}

func as(certificate, user, password string) *clientv3.Client {
	client, err := connect(certificate, user, password)
	must("connect as "+user+" with the certificate of "+certificate, err)
	return client
}

func keys(response *clientv3.GetResponse, err error) string {
	if err != nil {
		return told(err)
	}
	found := []string{}
	for _, kv := range response.Kvs {
		found = append(found, fmt.Sprintf("%s=%s v%d", kv.Key, kv.Value, kv.Version))
	}
	return fmt.Sprint(response.Count, found)
}

func users(root *clientv3.Client) {
	change := func(step string, err error) { say(step, told(err)) }
	_, err := root.AuthEnable(ctx)
	change("enable without root", err)
	for _, user := range []string{"root", "bob", "bob", ""} {
		_, err = root.UserAdd(ctx, user, user+"-pw")
		change("add user "+user, err)
	}
	_, err = root.UserAddWithOptions(ctx, "alice", "", &clientv3.UserAddOptions{NoPassword: true})
	change("add user alice, without a password", err)
	for _, role := range []string{"root", "reader", "writer", "reader", "gone"} {
		_, err = root.RoleAdd(ctx, role)
		change("add role "+role, err)
	}
	for _, grant := range []struct {
		role, key, end string
		kind           permission
	}{
		{"reader", "dir/", clientv3.GetPrefixRangeEnd("dir/"), read},
		{"writer", "dir/", clientv3.GetPrefixRangeEnd("dir/"), readWrite},
		{"writer", "only", "", write},
		{"none", "x", "", read},
		{"gone", "\x00", "\x00", read},
	} {
		_, err = root.RoleGrantPermission(ctx, grant.role, grant.key, grant.end, grant.kind)
		change(fmt.Sprintf("grant %s %q %q", grant.role, grant.key, grant.end), err)
	}
	for _, grant := range [][2]string{{"root", "root"}, {"bob", "writer"}, {"alice", "reader"}, {"bob", "gone"}, {"bob", "none"}, {"none", "reader"}} {
		_, err = root.UserGrantRole(ctx, grant[0], grant[1])
		change("grant "+grant[0]+" the role "+grant[1], err)
	}
	for _, role := range []string{"writer", "gone", "none"} {
		response, err := root.RoleGet(ctx, role)
		change("get role "+role, err)
		if err == nil {
			for _, p := range response.Perm {
				say("  may", p.PermType, fmt.Sprintf("%q %q", p.Key, p.RangeEnd))
			}
		}
	}
	_, err = root.RoleRevokePermission(ctx, "gone", "\x00", "\x00")
	change("revoke a permission", err)
	_, err = root.RoleRevokePermission(ctx, "gone", "\x00", "\x00")
	change("revoke it again", err)
	_, err = root.UserRevokeRole(ctx, "alice", "writer")
	change("revoke a role that alice has not", err)
	_, err = root.RoleDelete(ctx, "gone")
	change("delete a role that bob has", err)
	bob, err := root.UserGet(ctx, "bob")
	must("get user bob", err)
	say("bob's roles", bob.Roles)
	all, err := root.UserList(ctx)
	must("list users", err)
	sort.Strings(all.Users)
	roles, err := root.RoleList(ctx)
	must("list roles", err)
	say("all", all.Users, roles.Roles)
	_, err = root.AuthEnable(ctx)
	change("enable", err)
}

func data(root, bob, alice *clientv3.Client) {
	_, err := root.Put(ctx, "other", "1")
	say("root puts", told(err))
	for _, key := range []string{"dir/a", "dir/b", "only", "other"} {
		_, err = bob.Put(ctx, key, "bobs")
		say("bob puts "+key, told(err))
		_, err = alice.Put(ctx, key, "alices")
		say("alice puts "+key, told(err))
		say("bob gets "+key, keys(bob.Get(ctx, key)))
		say("alice gets "+key, keys(alice.Get(ctx, key)))
	}
	say("alice gets all", keys(alice.Get(ctx, "", clientv3.WithPrefix())))
	say("alice gets dir/", keys(alice.Get(ctx, "dir/", clientv3.WithPrefix(), clientv3.WithSort(clientv3.SortByKey, clientv3.SortDescend))))
	say("alice counts dir/", keys(alice.Get(ctx, "dir/", clientv3.WithPrefix(), clientv3.WithCountOnly())))
	_, err = alice.Delete(ctx, "dir/", clientv3.WithPrefix())
	say("alice deletes dir/", told(err))

	txn := func(name string, client *clientv3.Client, key string) {
		response, err := client.Txn(ctx).
			If(clientv3.Compare(clientv3.Version("dir/a"), "=", 1), clientv3.Compare(clientv3.Value(key), "!=", "never")).
			Then(clientv3.OpPut("dir/a", name, clientv3.WithPrevKV()), clientv3.OpTxn(nil, []clientv3.Op{clientv3.OpGet(key)}, nil)).
			Else(clientv3.OpGet("dir/a")).Commit()
		if err != nil {
			say(name+"'s txn with "+key, told(err))
			return
		}
		say(name+"'s txn with "+key, response.Succeeded, len(response.Responses))
	}
	txn("bob", bob, "other")
	txn("alice", alice, "dir/b")
	txn("bob", bob, "dir/b")
	txn("bob", bob, "dir/b")
	_, err = bob.Txn(ctx).Then(clientv3.OpPut("dir/a", "1"), clientv3.OpPut("dir/a", "2")).Commit()
	say("a txn that puts one key twice", told(err))
	_, err = bob.Get(ctx, "dir/a", clientv3.WithRev(1000000))
	say("a revision to come", told(err))
}

func leases(root, bob *clientv3.Client) {
	lease, err := bob.Grant(ctx, 60)
	must("grant a lease", err)
	_, err = bob.Put(ctx, "dir/leased", "1", clientv3.WithLease(lease.ID))
	say("put with a lease", told(err))
	_, err = bob.Put(ctx, "dir/leased", "1", clientv3.WithLease(1))
	say("put with a lease that is not there", told(err))
	alive, err := bob.KeepAlive(ctx, lease.ID)
	must("keep a lease", err)
	say("renewed", (<-alive).TTL)
	once, err := bob.KeepAliveOnce(ctx, lease.ID)
	must("renew once", err)
	say("renewed once", once.TTL)
	left, err := bob.TimeToLive(ctx, lease.ID, clientv3.WithAttachedKeys())
	must("time to live", err)
	say("keys of the lease", left.GrantedTTL, left.TTL > 50, fmt.Sprintf("%s", left.Keys))
	_, err = root.Revoke(ctx, lease.ID)
	say("revoke it", told(err))
	_, err = root.Revoke(ctx, lease.ID)
	say("revoke it again", told(err))
	_, err = bob.KeepAliveOnce(ctx, lease.ID)
	say("renew what is gone", told(err))
	left, err = bob.TimeToLive(ctx, lease.ID)
	must("time to live", err)
	say("time left of what is gone", left.TTL)
	say("its key", keys(bob.Get(ctx, "dir/leased")))
}

func locks(root *clientv3.Client) {
	sessions := [2]*concurrency.Session{}
	for i := range sessions {
		session, err := concurrency.NewSession(root, concurrency.WithTTL(30))
		must("session", err)
		sessions[i] = session
	}
	first, second := concurrency.NewMutex(sessions[0], "/lock"), concurrency.NewMutex(sessions[1], "/lock")
	say("first locks", told(first.Lock(ctx)))
	short, cancel := context.WithTimeout(ctx, silence/4)
	say("second does not", told(second.Lock(short)))
	cancel()
	waiting := make(chan error)
	go func() { waiting <- second.Lock(ctx) }()
	owned, err := root.Txn(ctx).If(first.IsOwner()).Commit()
	must("owner", err)
	say("first is the owner", owned.Succeeded)
	say("first unlocks", told(first.Unlock(ctx)))
	say("second locks", told(<-waiting))
	owned, err = root.Txn(ctx).If(first.IsOwner()).Commit()
	must("owner", err)
	say("first is the owner", owned.Succeeded)

	leads, follows := concurrency.NewElection(sessions[0], "/lead"), concurrency.NewElection(sessions[1], "/lead")
	_, err = leads.Leader(ctx)
	say("nobody leads", told(err))
	say("campaign", told(leads.Campaign(ctx, "one")))
	watching, stop := context.WithCancel(ctx)
	defer stop()
	observed := follows.Observe(watching)
	next := func() string { response := <-observed; return string(response.Kvs[0].Value) }
	say("observed", next())
	say("proclaim", told(leads.Proclaim(ctx, "uno")))
	say("observed", next())
	go func() { waiting <- follows.Campaign(ctx, "two") }()
	for {
		all, err := root.Get(ctx, "/lead", clientv3.WithPrefix(), clientv3.WithCountOnly())
		must("candidates", err)
		if all.Count == 2 {
			break
		}
		time.Sleep(silence / 100)
	}
	// Closing a session releases everything that it holds.
	say("the leader's session ends", told(sessions[0].Close()))
	say("campaign", told(<-waiting))
	say("observed", next())
	say("proclaim of who leads no more", told(leads.Proclaim(ctx, "one")))
	say("resign", told(follows.Resign(ctx)))
	_, err = concurrency.NewSTM(root, func(stm concurrency.STM) error {
		stm.Put("stm", stm.Get("stm")+"x")
		return nil
	})
	say("stm", told(err), keys(root.Get(ctx, "stm")))
	say("second's session ends", told(sessions[1].Close()))
	say("locks left", keys(root.Get(ctx, "/l", clientv3.WithPrefix())))
}

// next describes the next response of a watch, waiting briefly for it.
func next(events clientv3.WatchChan) string {
	select {
	case response, open := <-events:
		if !open {
			return "closed"
		}
		if response.Canceled {
			return "canceled: " + told(response.Err())
		}
		found := []string{}
		for _, event := range response.Events {
			found = append(found, fmt.Sprintf("%s %s=%s", event.Type, event.Kv.Key, event.Kv.Value))
		}
		return fmt.Sprint(found)
	case <-time.After(silence):
		return "nothing"
	}
}

func revocations(root, bob, alice *clientv3.Client) {
	say("alice watches what she may not", next(alice.Watch(ctx, "other")))
	events := alice.Watch(clientv3.WithRequireLeader(ctx), "dir/", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	say("alice watches dir/", next(events))
	_, err := root.Put(ctx, "dir/w", "1")
	must("put", err)
	say("alice is told", next(events))
	_, err = root.RoleRevokePermission(ctx, "reader", "dir/", clientv3.GetPrefixRangeEnd("dir/"))
	say("the right is taken away", told(err))
	_, err = root.Put(ctx, "dir/w", "2")
	must("put", err)
	say("alice is told afterwards", next(events))
	say("alice gets", keys(alice.Get(ctx, "dir/w")))

	_, err = root.UserChangePassword(ctx, "bob", "new")
	say("bob's password changes", told(err))
	_, err = bob.Put(ctx, "dir/a", "with the old one")
	say("bob puts with the old one", told(err))
	_, err = connect("nobody", "bob", "bob-pw")
	say("bob connects with the old one", told(err))
	again := as("nobody", "bob", "new")
	_, err = again.Put(ctx, "dir/a", "with the new one")
	say("bob puts with the new one", told(err))
	_, err = root.UserDelete(ctx, "bob")
	say("bob is deleted", told(err))
	_, err = again.Put(ctx, "dir/a", "deleted")
	say("bob puts", told(err))
}

func main() {
	time.AfterFunc(2*time.Minute, func() { say("the session", "hangs"); os.Exit(1) })
	nobody := as("nobody", "", "")
	users(nobody)
	_, err := nobody.Get(ctx, "dir/a")
	say("nobody gets", told(err))
	_, err = connect("nobody", "root", "wrong")
	say("root with a wrong password", told(err))
	_, err = connect("nobody", "nobody", "pw")
	say("an unknown user", told(err))
	root, bob, alice := as("nobody", "root", "root-pw"), as("nobody", "bob", "bob-pw"), as("alice", "", "")
	_, err = bob.UserList(ctx)
	say("bob lists users", told(err))
	data(root, bob, alice)
	leases(root, bob)
	locks(root)
	revocations(root, bob, alice)
	_, err = alice.AuthDisable(ctx)
	say("alice disables users", told(err))
	_, err = root.AuthDisable(ctx)
	say("root disables users", told(err))
	say("nobody gets", keys(nobody.Get(ctx, "dir/a")))
}
