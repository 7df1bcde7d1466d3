package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/etcdserver/api/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/grpclog"
	"google.golang.org/grpc/status"
)

const (
	attemptTime = 2 * time.Second // a node that is silent for this long counts as hung
	pause       = 250 * time.Millisecond
)

func connect(ctx context.Context, endpoints string) (*clientv3.Client, error) {
	// Only gRPC's warnings name a refused connection or an untrusted certificate. Calls just time out.
	clientv3.SetLogger(grpclog.NewLoggerV2(io.Discard, os.Stderr, io.Discard))
	config := clientv3.Config{
		Endpoints:   strings.Split(endpoints, ","),
		Username:    os.Getenv("CONSENS_USER"),
		Password:    os.Getenv("CONSENS_TOKEN"),
		DialTimeout: attemptTime,
		// Without pings, a watch stays on a hung node for ever. gRPC allows no shorter interval.
		DialKeepAliveTime:    10 * time.Second,
		DialKeepAliveTimeout: attemptTime,
	}
	if path := os.Getenv("CONSENS_CA"); path != "" {
		pem, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		config.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
		if !config.TLS.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("%s has no certificate", path)
		}
	}
	return retry(ctx, func(context.Context) (*clientv3.Client, error) {
		// The login may spend all its time on the first node, so each attempt begins with another.
		defer func() { config.Endpoints = append(config.Endpoints[1:], config.Endpoints[0]) }()
		return clientv3.New(config)
	})
}

// isTransient reports whether another node, or a later attempt, may succeed.
func isTransient(err error) bool {
	code := status.Code(err)
	var etcdError rpctypes.EtcdError
	if errors.As(err, &etcdError) {
		code = etcdError.Code()
	}
	return code == codes.Unavailable || code == codes.DeadlineExceeded ||
		errors.Is(err, context.DeadlineExceeded) || errors.Is(err, rpctypes.ErrTooManyRequests)
}

// retry repeats a call until it succeeds, its error is a lasting one, or ctx ends. The client sends
// calls to the nodes in turn. A failed write may have been applied, so it must be safe to repeat.
func retry[T any](ctx context.Context, call func(context.Context) (T, error)) (T, error) {
	for {
		attempt, cancel := context.WithTimeout(ctx, attemptTime)
		result, err := call(attempt)
		cancel()
		if !isTransient(err) || ctx.Err() != nil {
			return result, err
		}
		log.Print(err)
		time.Sleep(pause)
	}
}

func get(ctx context.Context, client *clientv3.Client, key string, options ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	return retry(ctx, func(ctx context.Context) (*clientv3.GetResponse, error) {
		return client.Get(ctx, key, options...)
	})
}

// grant creates a lease. One whose response was lost has no keys, and expires.
func grant(ctx context.Context, client *clientv3.Client, seconds int64) (*clientv3.LeaseGrantResponse, error) {
	return retry(ctx, func(ctx context.Context) (*clientv3.LeaseGrantResponse, error) {
		return client.Grant(ctx, seconds)
	})
}
