package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
)

const releaseTime = 5 * time.Second

var errNotHeld = errors.New("the lock is lost, or another process was faster")

// lock is one acquisition of a key with a lease. etcd's concurrency.Mutex works too, but its session
// counts the TTL from the arrival of a response, so it can report the loss of a lock too late.
type lock struct {
	client *clientv3.Client
	key    string
	lease  *clientv3.LeaseGrantResponse
	token  int64 // the fencing token: the revision that created the key
}

func waitUntilFree(ctx context.Context, client *clientv3.Client, key string) error {
	for {
		current, err := get(ctx, client, key)
		if err != nil || current.Count == 0 {
			return err
		}
		// The wait is short, because a hung node looks like a lock that is taken.
		wait, cancel := context.WithTimeout(ctx, attemptTime)
		response := <-client.Watch(wait, key, clientv3.WithRev(current.Header.Revision+1))
		cancel()
		if err := response.Err(); err != nil {
			log.Print(err)
			time.Sleep(pause)
		}
	}
}

// acquire recognizes the key by its lease, in case an earlier attempt has created it.
func (l *lock) acquire(ctx context.Context, name string) error {
	result, err := retry(ctx, func(ctx context.Context) (*clientv3.TxnResponse, error) {
		return l.client.Txn(ctx).
			If(clientv3.Compare(clientv3.CreateRevision(l.key), "=", 0)).
			Then(clientv3.OpPut(l.key, name, clientv3.WithLease(l.lease.ID)), clientv3.OpGet(l.key)).
			Else(clientv3.OpGet(l.key)).
			Commit()
	})
	if err != nil {
		return err
	}
	holder := result.Responses[len(result.Responses)-1].GetResponseRange().Kvs[0]
	if clientv3.LeaseID(holder.Lease) != l.lease.ID {
		return errNotHeld
	}
	l.token = holder.CreateRevision
	return nil
}

// renew returns the time at which the successful attempt was sent. The TTL restarted no earlier.
func (l *lock) renew(ctx context.Context, deadline time.Time) (time.Time, error) {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	return retry(ctx, func(ctx context.Context) (time.Time, error) {
		sent := time.Now()
		_, err := l.client.KeepAliveOnce(ctx, l.lease.ID)
		return sent, err
	})
}

// release revokes the lease, which also undoes an acquisition whose outcome is unknown.
func (l *lock) release() {
	ctx, cancel := context.WithTimeout(context.Background(), releaseTime)
	defer cancel()
	_, _ = retry(ctx, func(ctx context.Context) (*clientv3.LeaseRevokeResponse, error) {
		return l.client.Revoke(ctx, l.lease.ID) // if this fails, the lease expires
	})
}

// work stands for one short step of your work. The process may be paused just before the write.
// With the fencing token, the cluster refuses the write of a former holder.
func (l *lock) work(ctx context.Context, outputKey string, limit time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	fmt.Println("working", l.token)
	result, err := l.client.Txn(ctx).
		If(clientv3.Compare(clientv3.CreateRevision(l.key), "=", l.token)).
		Then(clientv3.OpPut(outputKey, fmt.Sprint(l.token))).
		Commit()
	if err == nil && !result.Succeeded {
		return errNotHeld
	}
	return err
}

// hold acquires the lock, and then renews and works in turns. It begins with a renewal, because the
// response that granted the lock may be older than the TTL. It gives up by its own clock, because
// nobody can tell a holder that is cut off that its lock has expired.
func (l *lock) hold(ctx context.Context, name, outputKey string) error {
	defer l.release()
	if err := l.acquire(ctx, name); err != nil {
		return err
	}
	defer fmt.Println("stopped", l.token)
	ttl := time.Duration(l.lease.TTL) * time.Second
	safe := ttl * 9 / 10 // the rest allows for clock drift
	renewed, err := l.renew(ctx, time.Now().Add(safe))
	for err == nil {
		if time.Since(renewed) >= ttl/3 {
			renewed, err = l.renew(ctx, renewed.Add(safe))
		} else if err = l.work(ctx, outputKey, ttl/5); isTransient(err) {
			log.Print(err)
			err = nil
		}
		time.Sleep(100 * time.Millisecond)
	}
	return err
}

// runLock lets one process at a time do the work, until ctx ends or an error is a lasting one.
func runLock(ctx context.Context, client *clientv3.Client, key, outputKey, name string, seconds int64) error {
	for {
		if err := waitUntilFree(ctx, client, key); err != nil {
			return err
		}
		lease, err := grant(ctx, client, seconds)
		if err != nil {
			return err
		}
		err = (&lock{client: client, key: key, lease: lease}).hold(ctx, name, outputKey)
		if !isTransient(err) && !errors.Is(err, errNotHeld) && !errors.Is(err, rpctypes.ErrLeaseNotFound) {
			return err
		}
		log.Print(err)
	}
}
