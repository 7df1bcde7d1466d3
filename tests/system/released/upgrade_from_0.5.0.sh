#!/usr/bin/env bash
# The rolling upgrade from 0.5.0, which skips a release and raises the cluster level.
# needs: releases
FROM=4ccf815 exec bash "$(dirname "$0")/../97_upgrade.sh"
