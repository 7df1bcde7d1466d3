package main

import (
	"context"
	"fmt"
	"log"
	"sort"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
)

// follow keeps a copy of the keys with a prefix, and calls changed with the state of one revision.
//
// The client itself resumes a watch on another node. A watch ends if its revision was compacted, or
// if its node has no leader. Deletions may then have been missed, so a new list replaces the copy.
func follow(ctx context.Context, client *clientv3.Client, prefix string, changed func(map[string]string)) error {
	for ctx.Err() == nil {
		list, err := get(ctx, client, prefix, clientv3.WithPrefix())
		if err != nil {
			return err
		}
		keys := map[string]string{}
		for _, item := range list.Kvs {
			keys[string(item.Key)] = string(item.Value)
		}
		changed(keys)

		watch, cancel := context.WithCancel(clientv3.WithRequireLeader(ctx))
		for response := range client.Watch(watch, prefix, clientv3.WithPrefix(), clientv3.WithRev(list.Header.Revision+1)) {
			if err := response.Err(); err != nil {
				log.Print(err)
				break
			}
			for _, event := range response.Events {
				if event.Type == clientv3.EventTypeDelete {
					delete(keys, string(event.Kv.Key))
				} else {
					keys[string(event.Kv.Key)] = string(event.Kv.Value)
				}
			}
			changed(keys)
		}
		cancel()
		time.Sleep(pause)
	}
	return ctx.Err()
}

func printKeys(keys map[string]string) {
	var pairs []string
	for key, value := range keys {
		pairs = append(pairs, " "+key+"="+value)
	}
	sort.Strings(pairs)
	fmt.Println("keys:" + strings.Join(pairs, ""))
}
