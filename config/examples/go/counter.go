package main

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const (
	patience       = time.Minute
	receiptSeconds = 120 // a receipt must outlast all attempts
)

// increment adds 1 exactly once, and returns the sum. After an error, the outcome is unknown.
//
// etcd's API has no idempotency keys, so the transaction writes its own: a receipt with a unique
// name. If the comparison fails, the receipt tells whether an earlier attempt of ours was the cause.
func increment(ctx context.Context, client *clientv3.Client, key string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	lease, err := grant(ctx, client, receiptSeconds)
	if err != nil {
		return "", err
	}
	receipt := fmt.Sprintf("%s/receipts/%x", key, lease.ID)
	for {
		current, err := get(ctx, client, key)
		if err != nil {
			return "", err
		}
		var number, revision int64
		if len(current.Kvs) > 0 {
			revision = current.Kvs[0].ModRevision
			if number, err = strconv.ParseInt(string(current.Kvs[0].Value), 10, 64); err != nil {
				return "", err
			}
		}
		sum := fmt.Sprint(number + 1)
		result, err := retry(ctx, func(ctx context.Context) (*clientv3.TxnResponse, error) {
			return client.Txn(ctx).
				If(clientv3.Compare(clientv3.ModRevision(key), "=", revision)).
				Then(clientv3.OpPut(key, sum), clientv3.OpPut(receipt, "", clientv3.WithLease(lease.ID))).
				Else(clientv3.OpGet(receipt)).
				Commit()
		})
		if err != nil {
			return "", err
		}
		if result.Succeeded || result.Responses[0].GetResponseRange().Count > 0 {
			return sum, nil
		}
	}
}

// runCounter shows failover: no increment is lost or repeated while nodes crash or hang.
func runCounter(ctx context.Context, client *clientv3.Client, key string, count int) error {
	for i := 0; i < count; i++ {
		sum, err := increment(ctx, client, key)
		if err != nil {
			return err
		}
		fmt.Println(sum)
		time.Sleep(100 * time.Millisecond)
	}
	return nil
}
