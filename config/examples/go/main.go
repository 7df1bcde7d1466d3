// Failover, a lock and a watch with etcd's client, on the etcd port of consens. On Debian 12:
//
//	sudo apt install golang-go golang-etcd-server-dev
//	GO111MODULE=off GOPATH=/usr/share/gocode go build -o example .
//
// That is the client of etcd 3.4. From 3.5 on, its packages are go.etcd.io/etcd/client/v3 and
// go.etcd.io/etcd/api/v3/v3rpc/rpctypes.
//
// For a secure cluster, use https:// and set CONSENS_CA (the path of ca.pem), CONSENS_TOKEN, and
// CONSENS_USER (the token's name).
package main

import (
	"context"
	"errors"
	"log"
	"os"
	"os/signal"
	"strconv"
	"syscall"
)

var errUsage = errors.New(`usage: example counter URL,URL,... KEY COUNT
       example lock URL,URL,... KEY OUTPUT_KEY NAME TTL_SECONDS
       example watch URL,URL,... PREFIX`)

func run(ctx context.Context, args []string) error {
	if len(args) < 3 {
		return errUsage
	}
	client, err := connect(ctx, args[1])
	if err != nil {
		return err
	}
	defer client.Close()
	number, _ := strconv.Atoi(args[len(args)-1])
	switch {
	case args[0] == "counter" && len(args) == 4 && number > 0:
		return runCounter(ctx, client, args[2], number)
	case args[0] == "lock" && len(args) == 6 && number > 0:
		return runLock(ctx, client, args[2], args[3], args[4], int64(number))
	case args[0] == "watch" && len(args) == 3:
		return follow(ctx, client, args[2], printKeys)
	}
	return errUsage
}

func main() {
	log.SetFlags(0)
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil && ctx.Err() == nil {
		log.Fatal(err)
	}
}
