#!/usr/bin/env bash
# etcd's JSON gateway gives the same bytes over HTTP/2.
HTTP=--http2 exec bash "$(dirname "$0")/json.sh"
