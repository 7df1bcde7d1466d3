apiVersion: v2
name: consens
description: A replicated key-value and coordination store
type: application
version: 0.12.0
appVersion: 0.12.0
kubeVersion: ">=1.25.0-0"
