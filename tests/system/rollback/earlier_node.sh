#!/usr/bin/env bash
# rules.sh with a node of release 0.7.0.
# needs: releases
NODE=${EARLIER:-$("$(dirname "$0")/../../released/build.sh" f92b13d)} || exit 1
export NODE
exec bash "$(dirname "$0")/rules.sh"
